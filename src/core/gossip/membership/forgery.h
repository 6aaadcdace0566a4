#ifndef KITH_GOSSIP_FORGERY_H
#define KITH_GOSSIP_FORGERY_H
/*
 * Handles rows that failed the check of their owner's signature (core/state/owners.h).
 *
 * The sender of a forged row is logged, once an hour. Rows that are unsigned or appear replayed may be genuine and must
 * then eventually be accepted, so the owner decides. Such a row is trusted if it comes from the owner itself. Otherwise
 * this peer syncs with the owner, and logs the sender if the sync has not confirmed the row within
 * FORGERY_SYNC_TIMEOUT. Another peer's copy is accepted only after the owner has not responded for
 * FORGERY_OWNER_TIMEOUT. The failure detector's verdicts are not used: any peer can write one, and observers that hold
 * different incarnations of a member never agree on one.
 *
 * Another peer may have accepted the row, so an owner that sees such a row in its own name corrects it for all peers.
 * It raises its incarnation above a member row that it did not write, deletes replayed rows again, and overwrites rows
 * accepted by peers that do not verify signatures.
 *
 * At most FORGERY_PENDING_MAX pairs of sender and owner are tracked, each for at most FORGERY_PENDING_TTL. Anti-entropy
 * redelivers the rows of untracked pairs.
 */
#include "core/gossip/membership/self_member.h"
#include "core/state/owners.h"

#define FORGERY_SYNC_TIMEOUT  (10 * KITH_SEC) /* longer than a sync is retried (core/state/sync.h) */
#define FORGERY_OWNER_TIMEOUT KITH_MIN
#define FORGERY_PENDING_TTL   (5 * KITH_MIN)
#define FORGERY_PENDING_MAX   16u

struct forgery;

/* Both arguments are borrowed. */
struct forgery *forgery_new(struct gossip_ctx *core, struct self_member *self);
void forgery_free(struct forgery *f);

/* Processes the rows that were refused while the frame was handled. Call it after every frame. */
void forgery_process_refused(struct forgery *f, struct turn *t, const struct event_frame *frame,
                             const struct ulid *sender);

void forgery_on_time(struct forgery *f, struct turn *t);
kith_time forgery_deadline(const struct forgery *f);

#endif
