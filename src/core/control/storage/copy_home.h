#ifndef KITH_CONTROL_COPY_HOME_H
#define KITH_CONTROL_COPY_HOME_H
/*
 * The primary's side of asynchronous volume replication. A copy set is a group of volumes that is snapshotted as a
 * unit, and is represented by its first volume (`first`). Its home is the primary, the host with the writable data. Its
 * standbys are the hosts that fetch the snapshots. Each move or failover starts a new generation of the set.
 *
 * The home opens the set in its storage pool, takes snapshots, chooses the standbys, and enables or disables automatic
 * failover. On shutdown, it takes a final snapshot after the writers have stopped.
 *
 * A snapshot that has begun before the end of a restore, an import, a clone or a sync of files is outdated. It is not
 * promoted automatically, and the next one follows at once.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_MOVE_INTERVAL (1 * KITH_SEC) /* snapshot interval while the set is about to move */
#define COPY_FILL_INTERVAL (5 * KITH_SEC) /* the longest one while an import fills the set */
/* Time without a writer before an extra snapshot, so that a mere restart triggers none. */
#define COPY_IDLE_DELAY (1 * KITH_SEC)
/* Interval without standbys or without changes, where a pass only deletes leftovers. */
#define COPY_CLEANUP_INTERVAL (1 * KITH_HOUR)
/* After a reboot, a home without a lease waits this long to learn of a promotion. */
#define COPY_REBOOT_WAIT (3 * KITH_SEC)
/* timeout for the standbys to fetch the final snapshot */
#define COPY_FINAL_TIMEOUT (30 * KITH_SEC)
/* A standby that is down stays listed until its copy is this old, so that it can catch up incrementally. */
#define COPY_ABSENT_MAX_AGE (24 * KITH_HOUR)
/* No further standby is added once the failing standbys exceed the desired count by more than this: the cause is
 * probably elsewhere. */
#define COPY_FAILING_MARGIN 1

/* Whether this host has restarted or lost its lease, and does not know yet whether the set has failed over. The set
 * must not be touched then: even a snapshot would make it appear newer than the promoted copy, and it would be retained
 * as diverged data. */
bool copy_home_may_be_replaced(struct volume_ctx *w, const struct volume *first);

/* Returns whether a shutdown has to wait. */
bool copy_home_reconcile(struct volume_ctx *w);

/* The task that takes the snapshot from which a stopped volume starts on its next home. */
struct task *copy_home_move_task(struct volume_ctx *w, const struct volume *v);

#endif
