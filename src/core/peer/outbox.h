#ifndef KITH_PEER_OUTBOX_H
#define KITH_PEER_OUTBOX_H
/*
 * Effects that wait for a store batch. An effect that depends on no batch is released immediately. The outbox keeps
 * copies of the others, in order, until their batch is on disk. So nothing that a crash could still undo becomes
 * visible.
 *
 * Once it holds OUTBOX_MAX effects (a stalled disk under load), new publishes, sends, replies and log lines are dropped
 * and counted. Anti-entropy delivers the rows that other peers missed, and clients time out and retry. Starts and other
 * actions on the host are never dropped: their number is bounded by the local instances.
 */
#include "core/wire/effect.h"

#define OUTBOX_MAX 16384

struct outbox;

struct outbox *outbox_new(void);
void outbox_free(struct outbox *o);

/* Moves the effects that need not wait from `from` to `ret`, and keeps copies of the rest. effect.wait is the token
 * (sequence number) of the batch that an effect needs. The caller must reset `from` before reusing it. */
void outbox_submit(struct outbox *o, struct effects *from, struct effects *ret);

/* Batches up to `token` are on disk: moves the effects that waited for them to `ret`, in order. */
void outbox_on_stored(struct outbox *o, uint64_t token, struct effects *ret);

/* Batches from `token` on have failed: their effects now wait for the batch `retry_token`. */
void outbox_on_store_failed(struct outbox *o, uint64_t token, uint64_t retry_token);

size_t outbox_count(const struct outbox *o);
uint64_t outbox_dropped(const struct outbox *o);

#endif
