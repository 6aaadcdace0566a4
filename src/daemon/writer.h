#ifndef KITH_SHELL_WRITER_H
#define KITH_SHELL_WRITER_H
/*
 * The only thread that writes to the store. It writes all queued batches in one commit (group commit), and then reports
 * their highest token. So the cost per batch falls as the load rises, and nothing waits for a timer. A second thread
 * checkpoints the write-ahead log into the registry's file (store.h), so that no response waits for that. Commits wait
 * only when the log has reached its limit.
 *
 * Takes jobs (actor_message.h): EFFECT_STORE, EFFECT_BACKUP. Sends reports: EVENT_STORED, EVENT_STORE_FAILED,
 * EVENT_BACKED_UP. A backup contains everything that was submitted before it: the second thread checkpoints the log and
 * copies the file, while commits continue.
 *
 * After a failure the state machine resubmits that batch and all later ones under new tokens. The batches that it sent
 * before it learned of the failure are dropped here: writer_resume() marks the position in the queue from which batches
 * are valid again.
 */
#include "daemon/store/store.h"
#include <czmq.h>

zactor_t *writer_new(struct store *store); /* the store must outlive the actor */

/* Call right after the state machine has handled EVENT_STORE_FAILED, before executing the resulting effects. */
void writer_resume(zactor_t *writer);

#endif
