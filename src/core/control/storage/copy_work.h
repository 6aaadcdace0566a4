#ifndef KITH_CONTROL_COPY_WORK_H
#define KITH_CONTROL_COPY_WORK_H
/*
 * Operations on this host's storage pool, which holds the copy sets: groups of volumes that are snapshotted and
 * replicated as a unit (catalog/copy_rows.h). The functions run pool tasks in the helper program kith-backup, and
 * maintain the copy rows, in which each host reports its snapshot of a set.
 *
 * A new task for a set kills the previous task, so callers must run one at a time. Results are allocated in
 * w->draft.mem.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_work.h"

#define COPY_RETRY     (2 * KITH_SEC) /* retry delay, multiplied by the number of failures */
#define COPY_RETRY_MAX (30 * KITH_SEC)

/* Iterates over the volumes in the same set as `first`. */
#define SET_FOREACH(v, w, first)                                                                   \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (copy_set_has(first, v))

/* The first volume of v's set. */
const struct volume *copy_work_first(const struct volume_work *w, const struct volume *v);
/* Sets `pool` in the draft for each volume of the set. */
void copy_work_set_pool(struct volume_work *w, const struct volume *first,
                        const struct volume_pool *pool);
/* Makes the host `added` the first standby, and drops the host `removed` from the standbys. */
void copy_work_swap_standby(struct volume_work *w, struct volume_pool *pool,
                            const struct ulid *first, const struct ulid *gone);

/* `from`: the host that a snapshot is received from, or NULL. */
void copy_work_run(struct volume_work *w, struct task *task, const struct pool_order *order,
                   const struct ulid *from);
/* Whether the task is new, or has failed and its backoff has elapsed. */
bool copy_work_may_try(struct volume_work *w, const struct task *task);
/* The result of the task's last successful run; zeroed if there was none. */
struct pool_result copy_work_result(struct volume_work *w, const struct task *task);

struct copy_row copy_work_read(struct volume_work *w, const struct ulid *node,
                               const struct ulid *set);
/* Returns this host's row, updated with the task's outcome. Does not write it. */
struct copy_row copy_work_updated_row(struct volume_work *w, const struct ulid *set,
                                      const struct task *task);
/* Writes this host's row for the set, or deletes it if `row` is NULL. */
void copy_work_write(struct volume_work *w, const struct ulid *set, const struct copy_row *row);

#endif
