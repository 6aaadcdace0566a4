#ifndef KITH_GOSSIP_FORGERY_H
#define KITH_GOSSIP_FORGERY_H
/*
 * Handles rows that were refused because of their owner's signature (core/state/owners.h).
 *
 * The sender of a forged row is logged, once an hour. The other two kinds of doubt can affect honest rows, which must
 * eventually get through, so the owner decides. Such a row is trusted if it comes from the owner itself. Otherwise this
 * peer compares its rows with the owner's, and logs the sender if that has not delivered the row within FORGERY_ASKING.
 * Another peer's copy is accepted only after the owner has not responded for FORGERY_SILENT. Verdicts play no part in
 * this: any peer can write one, and observers that hold different incarnations of a member agree on none.
 *
 * A peer may have been misled, so an owner that sees such a row of its own corrects it for all peers. It raises its
 * incarnation above a member row that it did not write, deletes again what it had deleted, and overwrites what a peer
 * that does not verify has accepted.
 *
 * At most FORGERY_ASKED pairs of sender and owner are tracked, each for at most FORGERY_KEPT. Repair delivers the rows
 * of the others again.
 */
#include "core/gossip/membership/self.h"
#include "core/state/owners.h"

#define FORGERY_ASKING (10 * KITH_SEC) /* longer than a comparison is tried (core/state/sync.h) */
#define FORGERY_SILENT KITH_MIN
#define FORGERY_KEPT   (5 * KITH_MIN)
#define FORGERY_ASKED  16u

struct forgery;

/* Both are borrowed. */
struct forgery *forgery_new(struct core *core, struct self *self);
void forgery_free(struct forgery *f);

/* After every frame, once it has been handled. */
void forgery_evaluate(struct forgery *f, struct turn *t, const struct event_frame *frame,
                      const struct ulid *sender);

void forgery_time(struct forgery *f, struct turn *t);
kith_time forgery_deadline(const struct forgery *f);

#endif
