#ifndef KITH_GOSSIP_FORGERY_H
#define KITH_GOSSIP_FORGERY_H
/*
 * What is done about rows that were refused for their owner's signature (state/owners.h).
 *
 * Whoever sends a forged one is named in the log, once an hour. The other two doubts can be about honest rows, which
 * must get through in the end, so the owner decides: such a row is believed when it comes from the owner itself, and
 * else this peer compares its rows with the owner's. The sender is named if that has not brought the row within
 * FORGERY_ASKING. Only when the owner has been asked in vain for FORGERY_SILENT is another's word taken. Verdicts play
 * no part in that: anybody can write one, and observers that hold different incarnations of a member agree on none.
 *
 * Since a peer may have been misled, an owner that meets such a row of its own puts it right for all: it rises above a
 * member row that it did not write, deletes again what it had deleted, and writes over what a peer that does not check
 * has taken.
 *
 * Bound: FORGERY_ASKED pairs of sender and owner at a time, each for FORGERY_KEPT at most; repair brings the rows of
 * the others again.
 */
#include "gossip/membership/self.h"
#include "state/owners.h"

#define FORGERY_ASKING (10 * KITH_SEC) /* longer than a comparison is tried (state/sync.h) */
#define FORGERY_SILENT KITH_MIN
#define FORGERY_KEPT   (5 * KITH_MIN)
#define FORGERY_ASKED  16u

struct forgery;

/* Both are borrowed. */
struct forgery *forgery_new(struct core *core, struct self *self);
void forgery_free(struct forgery *f);

/* After every frame, once it has been handled. */
void forgery_judge(struct forgery *f, struct turn *t, const struct event_frame *frame,
                   const struct ulid *sender);

void forgery_time(struct forgery *f, struct turn *t);
kith_time forgery_deadline(const struct forgery *f);

#endif
