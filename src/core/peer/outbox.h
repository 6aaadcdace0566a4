#ifndef KITH_PEER_OUTBOX_H
#define KITH_PEER_OUTBOX_H
/*
 * Effects that wait for a store batch. An effect that depends on no batch is released immediately. The others stay
 * here, in order, until their batch is on disk. So nothing that a crash could still undo becomes visible.
 *
 * It holds at most OUTBOX_MAX effects. Beyond that (a stalled disk under load) the oldest publishes are dropped and
 * counted, and repair delivers what other peers missed. Replies are dropped next; their clients time out and retry.
 * Starts and other actions on the host are never dropped: they are few, and bounded by what runs here.
 */
#include "core/wire/effect.h"

#define OUTBOX_MAX 16384

struct outbox;

struct outbox *outbox_new(void);
void outbox_free(struct outbox *o);

/* Moves `from` into `ret` where due, keeps copies of the rest. What `from` holds then is nobody's: its owner resets
 * it. */
void outbox_pass(struct outbox *o, struct effects *from, struct effects *ret);

/* Batches up to `token` are on disk: what waited for them goes to `ret`, in the order it came. */
void outbox_stored(struct outbox *o, uint64_t token, struct effects *ret);

/* Batches from `token` on were not stored: what waits for them waits for `later` instead. */
void outbox_failed(struct outbox *o, uint64_t token, uint64_t later);

size_t outbox_count(const struct outbox *o);
uint64_t outbox_dropped(const struct outbox *o);

#endif
