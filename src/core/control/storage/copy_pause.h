#ifndef KITH_CONTROL_COPY_PAUSE_H
#define KITH_CONTROL_COPY_PAUSE_H
/*
 * Pauses the writers of a copy set (volumes that are snapshotted as a unit) for a snapshot in a plain pool, which is a
 * storage pool without btrfs (workload/storage/pool_mirror.h).
 *
 * A pool task may report that it needs a pause. To its owner it then stays TASK_RUNNING. Once no writer is starting or
 * stopping, the task's order (its description for kith-backup) is resent with the instances to pause. The task holds
 * the host's data lock until its second result, so nothing starts on the set, and the health checks of the set's
 * instances are suspended.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_PAUSE_MAX_MS 10000 /* after this, the instances resume and the task fails */
/* The next periodic snapshot waits at least this multiple of the last pause. */
#define COPY_PAUSE_FACTOR        20
#define COPY_PAUSE_FACTOR_MOVING 4

/* Emits the task's effect, and saves the order for resending. */
void copy_pause_start_task(struct volume_ctx *w, struct task *task,
                           const struct effect_data_backup *e);
/* Call before tasks_on_result(). Returns true if the result requests a pause, so the task has not finished. */
bool copy_pause_on_result(struct tasks *tasks, const struct turn *t,
                          const struct event_data_moved *e);
/* Call after the owners of the tasks have called tasks_get(), and before tasks_sweep(). */
void copy_pause_reconcile(struct volume_ctx *w, struct local_instances *locals);

#endif
