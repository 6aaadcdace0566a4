#ifndef KITH_DAEMON_AUDIT_ACTOR_H
#define KITH_DAEMON_AUDIT_ACTOR_H
/*
 * The thread that writes and reads the files of the audit log (daemon/store/audit_files.h). Audited changes do not wait
 * for this thread, because an audit line is durable once it is in the registry (the stored cluster state).
 *
 * Takes jobs (actor_message.h): EFFECT_AUDIT. Sends reports: one EVENT_AUDITED for each job.
 */
#include <czmq.h>

zactor_t *audit_actor_new(const char *data); /* borrows the path of the data directory */

#endif
