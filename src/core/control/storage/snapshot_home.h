#ifndef KITH_CONTROL_SNAPSHOT_HOME_H
#define KITH_CONTROL_SNAPSHOT_HOME_H
/*
 * Takes, restores and deletes the snapshots on this host (catalog/snapshot_rows.h). No vote is needed.
 *
 * Each change is first written to the host's row. Then one task brings the pool in line with that row, so a restarted
 * daemon repeats what it had not finished. The row does not change while the task runs.
 *
 * A new version of a service waits until a snapshot is taken. If that fails or takes too long, the row says so, and the
 * version starts without one. A version that a rollback has given a snapshot waits until that is restored, however long
 * it takes. The versions that have started are also stored with the data. So after a failover the new home knows
 * whether its copy is from before the restore.
 */
#include "core/control/storage/volume_work.h"
#include "core/wire/gen/snapshot.h"

#define SNAPSHOT_TIMEOUT       (20 * KITH_SEC) /* how long a new version waits for its snapshot */
#define SNAPSHOT_RESTORE_RETRY (1 * KITH_MIN)  /* each attempt stops all users of the data */

/* After copy_home_settle(). */
void snapshot_home_settle(struct volume_work *w, struct locals *locals);

/* Enters a request into the row. It is ignored while the set is busy, so its sender repeats it. */
void snapshot_home_take(struct tasks *tasks, struct context *c, struct turn *t,
                        const struct snapshot_request *request);

/* Runs an order in kith-backup. An earlier one about the same `subject` is killed. */
void snapshot_home_run(struct volume_work *w, struct task *task, const struct ulid *subject,
                       const struct snapshot_order *order);

#endif
