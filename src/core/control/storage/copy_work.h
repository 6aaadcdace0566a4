#ifndef KITH_CONTROL_COPY_WORK_H
#define KITH_CONTROL_COPY_WORK_H
/*
 * What the home and the standbys of a copy set (catalog/copy_rows.h) have in common: tasks in the pool, and this host's
 * row. A new task of a set kills the one before, so a host wants one at a time.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_work.h"

#define COPY_RETRY     (2 * KITH_SEC) /* after a failed task; it grows with each failure */
#define COPY_RETRY_MAX (30 * KITH_SEC)

/* For each volume of the set that `first` stands for. */
#define SET_FOREACH(v, w, first)                                                                   \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (copy_set_has(first, v))

/* The first volume of v's set. */
const struct volume *copy_work_first(const struct volume_work *w, const struct volume *v);
/* Drafts this for each volume of the set. */
void copy_work_edit(struct volume_work *w, const struct volume *first,
                    const struct volume_pool *pool);
/* `first` becomes its first standby, and `gone` is none. */
void copy_work_swap_standby(struct volume_work *w, struct volume_pool *pool,
                            const struct ulid *first, const struct ulid *gone);

/* `from`: the host that a snapshot is received from, or NULL. */
void copy_work_run(struct volume_work *w, struct task *task, const struct pool_order *order,
                   const struct ulid *from);
/* Whether it has not begun, or has failed long enough ago. */
bool copy_work_may_try(struct volume_work *w, const struct task *task);
/* Of its last success; zeroed if there was none. */
struct pool_result copy_work_result(struct volume_work *w, const struct task *task);

struct copy_row copy_work_row(struct volume_work *w, const struct ulid *node,
                              const struct ulid *set);
/* This host's row, with what has come of the task. */
struct copy_row copy_work_outcome(struct volume_work *w, const struct ulid *set,
                                  const struct task *task);
/* NULL deletes it. */
void copy_work_write(struct volume_work *w, const struct ulid *set, const struct copy_row *row);

#endif
