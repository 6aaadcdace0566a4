#ifndef KITH_CONTROL_COPY_IDLE_H
#define KITH_CONTROL_COPY_IDLE_H
/*
 * Skips the passes of a copy set (catalog/copy_rows.h) whose data do not change.
 *
 * A set is idle once a snapshot has turned out equal to its predecessor. A busy set therefore pays nothing for this,
 * and the two snapshots that each host keeps of an idle one hold no deleted data. In place of each further pass, the
 * home compares the live data with the snapshot (workload/storage/pool_changes.h). It lists the snapshots that are
 * still current in one row for all its sets, from which copy_row_of() advances the time of every copy of them. A
 * standby cluster gets that time with the manifest.
 *
 * Any doubt leads to an ordinary pass. So does the end of COPY_CLEANUP_INTERVAL.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_COMPARE_TIMEOUT (10 * KITH_SEC)

/* On the home, in every step in which the task `snapshot` is done: whether to run it again. */
bool copy_idle_is_snapshot_due(struct volume_ctx *w, const struct volume *first,
                               const struct task *snapshot, kith_time interval_us);
/* Publishes the results of the batch (pool_batch.h) with that number, which has just ended. */
void copy_idle_on_batch(struct tasks *tasks, struct context *c, struct turn *t, uint64_t number);
/* Advances the time of this host's replicas, and deletes its list of snapshots after its last set. */
void copy_idle_reconcile(struct volume_ctx *w);

#endif
