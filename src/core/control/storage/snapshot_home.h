#ifndef KITH_CONTROL_SNAPSHOT_HOME_H
#define KITH_CONTROL_SNAPSHOT_HOME_H
/*
 * Takes, restores and deletes the snapshots in this host's storage pool (catalog/snapshot_rows.h). A snapshot covers
 * one copy set (a group of volumes), and is taken on the set's home, the host with the writable data. No consensus is
 * needed.
 *
 * Each change is first written to the host's snapshot row. One task then reconciles the pool with that row, so a
 * restarted daemon repeats unfinished work. The row does not change while the task runs.
 *
 * A new version of a service is admitted (allowed to use the data) only after a snapshot. If the snapshot fails or
 * times out, the row records that, and the update is rolled back. A rollback to a snapshot waits for the restore
 * without a timeout. The admitted versions are also stored with the data, in a record called the label. So after a
 * failover, the new home knows whether its copy predates the restore.
 */
#include "core/control/storage/volume_ctx.h"
#include "core/wire/gen/snapshot.h"

#define SNAPSHOT_TIMEOUT       (20 * KITH_SEC) /* how long a new version waits for its snapshot */
#define SNAPSHOT_RESTORE_RETRY (1 * KITH_MIN)  /* each attempt stops all users of the data */
/* A rollback with data that takes longer to reach the home waits for the operator. */
#define SNAPSHOT_ROLLBACK_DELAY_MAX (20 * KITH_SEC)

/* Call after copy_home_reconcile(). */
void snapshot_home_reconcile(struct volume_ctx *w, struct local_instances *locals);

/* Records a request in the row. The request is ignored while the set is busy, so the sender must retry. */
void snapshot_home_submit(struct tasks *tasks, struct context *c, struct turn *t,
                          const struct snapshot_request *request);

/* Runs an order in kith-backup, and kills any earlier order with the same `subject`. */
void snapshot_home_start_task(struct volume_ctx *w, struct task *task, const struct ulid *subject,
                              const struct snapshot_order *order);

#endif
