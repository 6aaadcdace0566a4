#include "core/control/storage/restored_pool.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/snapshot_editor.h"
#include "core/control/storage/snapshot_home.h"
#include "core/state/restore.h"

static void find_snapshots(struct volume_ctx *w, const struct ulid *set)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_FIND_SAVED, set, set);
    struct snapshot_editor editor;
    struct snapshot_result result;
    struct wire_error err;

    snapshot_editor_init(&editor, w->context, w->turn, set);
    if (!editor.row_existed && pool_ops_is_task_due(w, task))
        snapshot_home_start_task(w, task, set, &(struct snapshot_order){.set = *set});
    if (task->result.len &&
        snapshot_result_decode(&result, buf_bytes(&task->result), &editor.mem, &err) == 0) {
        snapshot_editor_adopt(&editor, &result);
        if (!result.present_n || snapshot_editor_write(&editor))
            buf_reset(&task->result);
    }
    snapshot_editor_deinit(&editor);
}

/* A row makes this host drop a set in which it has no role (copy_standby.h). */
static void drop_if_replaced(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    const struct ulid *set = &first->pool.set;
    struct task *marker = tasks_get(w->tasks, w->turn, TASK_STRAY_MARKER, set, set);
    struct ulid standby;

    if (marker->state == TASK_DONE || copy_status_has_home_failed(c, first) ||
        !copy_status_find_best(c, w->turn, first, &standby))
        return;
    struct copy_row row = pool_ops_read_row(w, &c->self, set);

    marker->state = TASK_DONE;
    pool_ops_write_row(w, set, &row);
}

void restored_pool_reconcile(struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;

    if (!w->draft.base->pooled_n)
        return;
    struct ulid owner = restore_get_owner(w->turn->state, &(struct ulid){0});

    if (ulid_is_zero(&owner))
        return;
    struct task *listing = tasks_get(w->tasks, w->turn, TASK_LIST_SETS, self, self);
    struct pool_result found = pool_ops_task_result(w, listing);

    /* Every result has the sets. This task creates no pool, and changes no data. */
    if (pool_ops_is_task_due(w, listing))
        pool_ops_start_task(w, listing, &(struct pool_order){.task = POOL_TASK_GROW},
                            /* from= */ NULL);
    for (uint32_t k = 0; k < found.sets_n; k++) {
        const struct volume *first = copy_set_first(w->draft.base, &found.sets[k]);

        /* A home finds its snapshots when it reads the label. */
        if (!first || ulid_equal(&first->home, self))
            continue;
        find_snapshots(w, &first->pool.set);
        drop_if_replaced(w, first);
    }
}
