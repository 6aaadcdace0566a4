#ifndef KITH_CONTROL_POOL_OPS_H
#define KITH_CONTROL_POOL_OPS_H
/*
 * Operations on this host's storage pool, which holds the copy sets: groups of volumes that are snapshotted and
 * replicated as a unit (catalog/copy_rows.h). The functions run pool tasks in the helper program kith-backup, and
 * maintain the copy rows, in which each host reports its snapshot of a set.
 *
 * A new task for a set kills the previous task, so callers must run one at a time. Results are allocated in
 * w->draft.mem.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_ctx.h"

#define POOL_OPS_RETRY     (2 * KITH_SEC) /* retry delay, multiplied by the number of failures */
#define POOL_OPS_RETRY_MAX (30 * KITH_SEC)

/* Iterates over the volumes in the same set as `first`. */
#define COPY_SET_FOREACH(v, w, first)                                                              \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (copy_set_has(first, v))

/* Iterates over the first volumes of the sets whose home is this host. */
#define HOME_SETS_FOREACH(v, w)                                                                    \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (volume_is_pooled(v) && ulid_equal(&(v)->home, &(w)->context->self) &&                  \
            pool_ops_first_volume(w, v) == (v))

/* Whether a process on this host uses the set. */
bool pool_ops_is_mounted(const struct volume_ctx *w, const struct volume *first);
/* The first volume of v's set. */
const struct volume *pool_ops_first_volume(const struct volume_ctx *w, const struct volume *v);
/* Sets `pool` in the draft for each volume of the set. */
void pool_ops_update_set(struct volume_ctx *w, const struct volume *first,
                         const struct volume_pool *pool);
/* Makes the host `added` the first standby, and drops the host `removed` from the standbys. */
void pool_ops_swap_standby(struct volume_ctx *w, struct volume_pool *pool, const struct ulid *added,
                           const struct ulid *removed);

/* Sets the order's `directories` from the volume table. */
void pool_ops_list_directories(struct volume_ctx *w, struct pool_order *order);
/* `from`: the host or the other cluster that a snapshot is received from, or NULL. */
void pool_ops_start_task(struct volume_ctx *w, struct task *task, const struct pool_order *order,
                         const struct ulid *from);
/* The task of a step of synchronous replication. It runs beside the set's other tasks, until it is no longer in use. */
struct task *pool_ops_sync_task(struct volume_ctx *w, enum sync_step step, const struct ulid *set,
                                const struct ulid *key);
/* Whether the task is new, or has failed and its backoff has elapsed. */
bool pool_ops_is_task_due(struct volume_ctx *w, const struct task *task);
/* The result of the task's last successful run; zeroed if there was none. */
struct pool_result pool_ops_task_result(struct volume_ctx *w, const struct task *task);

struct copy_row pool_ops_read_row(struct volume_ctx *w, const struct ulid *node,
                                  const struct ulid *set);
/* Returns this host's row, updated with the task's outcome. Does not write it. */
struct copy_row pool_ops_row_after_task(struct volume_ctx *w, const struct ulid *set,
                                        const struct task *task);
/* Writes this host's row for the set, or deletes it if `row` is NULL. */
void pool_ops_write_row(struct volume_ctx *w, const struct ulid *set, const struct copy_row *row);

#endif
