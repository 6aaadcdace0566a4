#include "core/control/storage/copy_pause.h"

#include "core/control/host/health_probes.h"
#include "core/control/host/volume_mounts.h"
#include "core/wire/gen/backup.h"

#include <assert.h>

static void emit_order(struct volume_ctx *w, struct task *task, const struct effect_data_backup *e)
{
    assert(e->number != 0);
    effects_add(w->turn->out, &(struct effect){.kind = EFFECT_DATA_BACKUP,
                                               .wait = state_unstored_token(w->turn->state),
                                               .data_backup = *e});
    task_set_running(task, e->number);
}

void copy_pause_start_task(struct volume_ctx *w, struct task *task,
                           const struct effect_data_backup *e)
{
    emit_order(w, task, e);
    task->pause = TASK_PAUSE_NONE;
    task->paused_us = 0;
    buf_reset(&task->order);
    buf_append(&task->order, e->order.data, e->order.len);
    buf_reset(&task->workspace);
    buf_append(&task->workspace, e->workspace.data, e->workspace.len);
}

static struct backup_order decode_order(const struct task *task, struct arena *mem)
{
    struct backup_order order;
    struct wire_error err;

    if (backup_order_decode(&order, buf_bytes(&task->order), mem, &err) != 0)
        return (struct backup_order){0};
    return order;
}

/* ---- results ---- */

/* Decodes a pool result, or converts a snapshot result into one. Zeroed after a failure. */
static struct pool_result decode_result(const struct task *task, const struct event_data_moved *e,
                                        struct arena *mem)
{
    struct snapshot_result snapshot;
    struct pool_result result;
    struct wire_error err;

    if (e->why.len)
        return (struct pool_result){0};
    if (decode_order(task, mem).task == BACKUP_TASK_POOL)
        return pool_result_decode(&result, e->result, mem, &err) == 0 ? result
                                                                      : (struct pool_result){0};
    return (struct pool_result){.needs_pause =
                                    snapshot_result_decode(&snapshot, e->result, mem, &err) == 0 &&
                                    snapshot.needs_pause};
}

bool copy_pause_on_result(struct tasks *tasks, const struct turn *t,
                          const struct event_data_moved *e)
{
    struct task *task = tasks_find_running(tasks, e->number);
    struct arena mem = {0};

    if (!task || !task->order.len)
        return false;
    struct pool_result result = decode_result(task, e, &mem);
    bool wants_pause = result.needs_pause && task->pause == TASK_PAUSE_NONE;

    /* A failed task does not report its pause, which may have been the longest of all. */
    if (task->pause == TASK_PAUSE_RUNNING)
        task->paused_us = e->why.len ? kith_time_min(t->now_us - task->pause_began_us,
                                                     COPY_PAUSE_MAX_MS * KITH_MS)
                                     : result.paused_ms * KITH_MS;
    task->pause = wants_pause ? TASK_PAUSE_WANTED : TASK_PAUSE_NONE;
    arena_deinit(&mem);
    return wants_pause;
}

/* ---- the data lock ---- */

static bool is_in_pause_state(const struct task *task, enum task_pause pause)
{
    return task->in_use && task->state == TASK_RUNNING && task->pause == pause;
}

static bool is_pausing(const struct volume_ctx *w)
{
    const struct task *task = w->tasks->first;

    while (task && !is_in_pause_state(task, TASK_PAUSE_RUNNING))
        task = task->next;
    return task != NULL;
}

static void resume_writers(struct volume_ctx *w, struct local_instances *locals)
{
    struct local_instance *i;

    assert(w->context->data_lock.mode == DATA_LOCK_CAPTURE);
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->paused)
            health_probes_pause(i, /* paused= */ false, w->turn->now_us);
    }
    w->context->data_lock = (struct data_lock){0};
    w->context->dirty = true;
}

/* Returns false if a writer is starting or stopping, or there are too many. */
static bool list_writers(struct volume_ctx *w, struct local_instances *locals,
                         const struct data_lock *lock, struct backup_order *order)
{
    struct ulid *ids = arena_array(&w->draft.mem, BACKUP_ORDER_INSTANCES_MAX_ITEMS, sizeof(*ids));
    struct local_instance *i;

    order->instances = ids;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase == PHASE_IDLE || !volume_mounts_are_locked(w->context, lock, i))
            continue;
        if (i->phase != PHASE_UP || order->instances_n == BACKUP_ORDER_INSTANCES_MAX_ITEMS)
            return false;
        ids[order->instances_n++] = i->id;
    }
    return true;
}

static void begin_pause(struct volume_ctx *w, struct local_instances *locals, struct task *task)
{
    struct backup_order order = decode_order(task, &w->draft.mem);
    struct data_lock lock = {.mode = DATA_LOCK_CAPTURE,
                             .copy_set = order.task == BACKUP_TASK_POOL ? order.pool.set
                                                                        : order.snapshots.set};
    struct buf encoded = {0};

    assert(w->context->data_lock.mode == DATA_LOCK_NONE);
    assert(is_in_pause_state(task, TASK_PAUSE_WANTED));
    if (!list_writers(w, locals, &lock, &order))
        return;
    for (uint32_t k = 0; k < order.instances_n; k++)
        health_probes_pause(local_instance_find(locals, &order.instances[k]), /* paused= */ true,
                            w->turn->now_us);
    w->context->data_lock = lock;
    order.pause_ms = COPY_PAUSE_MAX_MS;
    backup_order_encode(&encoded, &order);
    emit_order(w, task,
               &(struct effect_data_backup){.number = ++w->context->last_transfer_id,
                                            .workspace = buf_bytes(&task->workspace),
                                            .order = buf_bytes(&encoded),
                                            .pool = true});
    task->pause = TASK_PAUSE_RUNNING;
    task->pause_began_us = w->turn->now_us;
    buf_deinit(&encoded);
}

void copy_pause_reconcile(struct volume_ctx *w, struct local_instances *locals)
{
    const struct data_lock *lock = &w->context->data_lock;

    /* Yield for one step, so that other waiters can take the lock before the next pause. */
    if (lock->mode == DATA_LOCK_CAPTURE && !ulid_is_zero(&lock->copy_set) && !is_pausing(w)) {
        resume_writers(w, locals);
        (void)volume_ctx_check_deadline(w, w->turn->now_us + KITH_MS);
        return;
    }
    for (struct task *task = w->tasks->first; task && lock->mode == DATA_LOCK_NONE;
         task = task->next) {
        if (is_in_pause_state(task, TASK_PAUSE_WANTED))
            begin_pause(w, locals, task);
    }
}
