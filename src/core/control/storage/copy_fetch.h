#ifndef KITH_CONTROL_COPY_FETCH_H
#define KITH_CONTROL_COPY_FETCH_H
/*
 * The rules for replacing this host's copy of a set with the home's next snapshot. They are the same for a standby host
 * (copy_standby.h) and in a standby cluster (replica_fetch.h):
 *
 * - A copy that is ahead of a home whose data went back in time stays, until one of the two is chosen.
 * - A copy that the next snapshot does not descend from is retained.
 * - A damaged copy is replaced by a full transfer (copy_verify.h).
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_ctx.h"

#define COPY_OLDER_WAIT (30 * KITH_SEC) /* before a snapshot with a lower id is fetched */

/* What the home has announced. */
struct copy_offer {
    struct volume_pool pool; /* its set, generation, base and superseded */
    struct copy_snapshot snapshot;
    struct history_gap gap;
    struct ulid from; /* the home, or its cluster */
};

/* In both functions, `copy` is this host's snapshot. It is zeroed if it cannot be compared with the offer. */
bool copy_fetch_may_follow(struct volume_ctx *w, const struct copy_offer *offer,
                           const struct copy_snapshot *copy);
/* Starts the transfer. `order` has what depends on the role: the snapshots and generations to keep, and directories. */
void copy_fetch_start(struct volume_ctx *w, struct task *task, const struct copy_offer *offer,
                      const struct copy_snapshot *copy, struct pool_order *order);

#endif
