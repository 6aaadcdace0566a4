#include "core/control/storage/pool_batch.h"

#include "core/control/storage/pool_ops.h"
#include "core/wire/gen/backup.h"

#define PROMPT   (1 * KITH_SEC)  /* no interval or timeout is shorter */
#define GRID_MAX (10 * KITH_SEC) /* the most by which a task is brought forward */

static kith_time greatest_common_divisor(kith_time a, kith_time b)
{
    return b ? greatest_common_divisor(b, a % b) : a;
}

kith_time pool_batch_next_us(kith_time last_us, kith_time interval_us)
{
    kith_time grid_us =
        interval_us <= GRID_MAX ? interval_us : greatest_common_divisor(interval_us, GRID_MAX);

    return last_us - last_us % grid_us + interval_us;
}

bool pool_batch_await(struct volume_ctx *w, const struct task *task, kith_time interval_us,
                      kith_time timeout_us)
{
    (void)volume_ctx_check_deadline(w, pool_batch_next_us(w->turn->now_us, interval_us));
    return volume_ctx_check_deadline(w, task->began_us + timeout_us);
}

void pool_batch_add(struct volume_ctx *w, struct task *task, const struct pool_order *order)
{
    struct pool_order complete = *order;

    pool_ops_list_directories(w, &complete);
    buf_reset(&task->order);
    pool_order_encode(&task->order, &complete);
    task_set_running(task, /* number= */ 0);
    task->began_us = w->turn->now_us;
}

static bool is_unfinished(const struct task *task, enum task_kind kind)
{
    return task->kind == kind && task->state == TASK_RUNNING && task->in_use;
}

static bool can_start(const struct tasks *tasks, enum task_kind kind)
{
    bool has_waiting = false;

    for (const struct task *task = tasks->first; task; task = task->next) {
        if (!is_unfinished(task, kind))
            continue;
        if (task->id)
            return false;
        has_waiting = true;
    }
    return has_waiting;
}

static void start_batch(struct volume_ctx *w, enum task_kind kind, enum pool_task pool_task)
{
    if (!can_start(w->tasks, kind))
        return;
    struct bytes *orders = arena_array(&w->draft.mem, POOL_ORDER_BATCH_MAX_ITEMS, sizeof(*orders));
    struct pool_order order = {.task = pool_task, .batch = orders};
    const char *name = arena_printf(&w->draft.mem, "pool.%s", pool_task_name(pool_task));
    uint64_t number = ++w->context->last_transfer_id;
    struct buf encoded = {0};

    for (struct task *task = w->tasks->first; task; task = task->next) {
        if (!is_unfinished(task, kind) || order.batch_n == POOL_ORDER_BATCH_MAX_ITEMS)
            continue;
        task_set_running(task, number);
        task->batch_index = order.batch_n;
        orders[order.batch_n++] = buf_bytes(&task->order);
    }
    backup_order_encode(&encoded, &(struct backup_order){.task = BACKUP_TASK_POOL, .pool = order});
    effects_add(w->turn->out, &(struct effect){.kind = EFFECT_DATA_BACKUP,
                                               .wait = state_unstored_token(w->turn->state),
                                               .data_backup = {.number = number,
                                                               .workspace = bytes_str(name),
                                                               .order = buf_bytes(&encoded),
                                                               .pool = true}});
    buf_deinit(&encoded);
}

void pool_batch_reconcile(struct volume_ctx *w)
{
    start_batch(w, TASK_PROBE, POOL_TASK_PROBE);
    start_batch(w, TASK_COMPARE, POOL_TASK_COMPARE);
}

bool pool_batch_on_result(struct tasks *tasks, const struct turn *t,
                          const struct event_data_moved *e, bool *ret_news)
{
    struct task *task = tasks_find_running(tasks, e->number);
    struct arena mem = {0};
    struct pool_result all;
    struct wire_error err;

    if (!task || (task->kind != TASK_PROBE && task->kind != TASK_COMPARE))
        return false;
    if (pool_result_decode(&all, e->result, &mem, &err) != 0)
        all.batch_n = 0;
    enum task_kind kind = task->kind;

    *ret_news = false;
    for (task = tasks->first; task; task = task->next) {
        struct event_data_moved own = {.why = e->why};

        if (task->kind != kind || task->state != TASK_RUNNING)
            continue;
        if (task->id != e->number) { /* it waits for the next batch */
            *ret_news = true;
            continue;
        }
        if (task->batch_index < all.batch_n)
            own.result = all.batch[task->batch_index];
        else if (!own.why.len)
            own.why = bytes_str("kith-backup has returned no result for the set");
        *ret_news |= own.why.len || task->failures || !task->run_count ||
                     !bytes_equal(own.result, buf_bytes(&task->result)) ||
                     t->now_us >= task->began_us + PROMPT;
        task_record_result(task, t, &own);
    }
    arena_deinit(&mem);
    return true;
}
