#include "core/control/storage/pool_ops.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/storage/copy_pause.h"
#include "core/state/journal.h"
#include "core/wire/gen/backup.h"
#include "core/wire/stream_names.h"
#include "core/wire/text.h"

const struct volume *pool_ops_first_volume(const struct volume_ctx *w, const struct volume *v)
{
    return copy_set_first(w->draft.base, &v->pool.set);
}

bool pool_ops_is_mounted(const struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;
    bool used = false;

    COPY_SET_FOREACH(v, w, first)
    used |= volume_mounts_in_use(w->instances, v->name);
    return used;
}

void pool_ops_update_set(struct volume_ctx *w, const struct volume *first,
                         const struct volume_pool *pool)
{
    const struct volume *v;

    COPY_SET_FOREACH(v, w, first)
    volume_draft_edit(&w->draft, v)->pool = *pool;
}

void pool_ops_swap_standby(struct volume_ctx *w, struct volume_pool *pool, const struct ulid *added,
                           const struct ulid *removed)
{
    struct ulid *standbys =
        arena_array(&w->draft.mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*standbys));
    uint32_t n = 0;

    standbys[n++] = *added;
    for (uint32_t k = 0; k < pool->standbys_n && n < VOLUME_POOL_STANDBYS_MAX_ITEMS; k++) {
        if (!ulid_equal(&pool->standbys[k], removed) && !ulid_equal(&pool->standbys[k], added))
            standbys[n++] = pool->standbys[k];
    }
    pool->standbys = standbys;
    pool->standbys_n = n;
}

void pool_ops_list_directories(struct volume_ctx *w, struct pool_order *order)
{
    struct pool_directory *dirs =
        arena_array(&w->draft.mem, POOL_ORDER_DIRECTORIES_MAX_ITEMS, sizeof(*dirs));
    const struct volume *v;

    order->directories = dirs;
    VOLUMES_FOREACH (v, w) {
        bool in_set = !ulid_is_zero(&order->set) && ulid_equal(&v->pool.set, &order->set);

        if (volume_is_directory(v->name) && (in_set || ulid_equal(&v->id, &order->volume)) &&
            order->directories_n < POOL_ORDER_DIRECTORIES_MAX_ITEMS)
            dirs[order->directories_n++] = (struct pool_directory){v->id, v->name};
    }
}

void pool_ops_start_task(struct volume_ctx *w, struct task *task, const struct pool_order *order,
                         const struct ulid *from)
{
    const struct member *home = from ? members_get(w->context->catalog.members, from) : NULL;
    struct ulid_text name = ulid_text(ulid_is_zero(&order->volume) ? &order->set : &order->volume);
    struct effect_data_backup e = {
        .number = ++w->context->last_transfer_id, .workspace = bytes_str(name.s), .pool = true};
    struct buf encoded = {0}, header = {0};
    struct backup_order wrapper = {.task = BACKUP_TASK_POOL, .pool = *order};

    if (order->saved || order->task == POOL_TASK_VERIFY) /* they run beside the other tasks */
        e.workspace = bytes_str(arena_printf(&w->draft.mem, "%s.%s.%s", name.s,
                                             pool_task_name(order->task), ulid_text(&task->key).s));
    if (order->task == POOL_TASK_SYNC)
        e.workspace =
            bytes_str(arena_printf(&w->draft.mem, "%s.%s.%s", name.s,
                                   sync_step_name(order->sync.step), ulid_text(&task->key).s));
    if (!order->directories_n)
        pool_ops_list_directories(w, &wrapper.pool);
    if (order->task == POOL_TASK_SNAPSHOT || order->task == POOL_TASK_RECEIVE)
        wrapper.pool.previous = pool_ops_read_row(w, &w->context->self, &order->set).snapshot;
    backup_order_encode(&encoded, &wrapper);
    e.order = buf_bytes(&encoded);
    if (from) {
        copy_stream_header_encode(&header,
                                  &(struct copy_stream_header){.set = order->set,
                                                               .snapshot = order->snapshot.id,
                                                               .saved = order->saved,
                                                               .for_realm = !home});
        e.header = buf_bytes(&header);
        e.cluster = w->turn->post->cluster;
        e.from = *from;
        e.uri = home ? member_uri(home, ADDR_ROLE_BULK) : bytes_str(STREAM_BRIDGE_URI);
    }
    copy_pause_start_task(w, task, &e);
    task->began_us = w->turn->now_us;
    buf_deinit(&encoded);
    buf_deinit(&header);
}

struct task *pool_ops_sync_task(struct volume_ctx *w, enum sync_step step, const struct ulid *set,
                                const struct ulid *key)
{
    return tasks_get(w->tasks, w->turn, (enum task_kind)(TASK_SYNC_STEP + (int)step), set, key);
}

bool pool_ops_is_task_due(struct volume_ctx *w, const struct task *task)
{
    if (task->state != TASK_FAILED)
        return task->state == TASK_NEW;
    return volume_ctx_check_deadline(
        w, task->updated_us + kith_time_min(POOL_OPS_RETRY * task->failures, POOL_OPS_RETRY_MAX));
}

struct pool_result pool_ops_task_result(struct volume_ctx *w, const struct task *task)
{
    struct pool_result result;
    struct wire_error err;

    if (!task->result.len ||
        pool_result_decode(&result, arena_bytes(&w->draft.mem, buf_bytes(&task->result)),
                           &w->draft.mem, &err) != 0)
        return (struct pool_result){0};
    return result;
}

struct copy_row pool_ops_read_row(struct volume_ctx *w, const struct ulid *node,
                                  const struct ulid *set)
{
    return copy_row_of(w->turn->state, node, set, &w->draft.mem);
}

struct copy_row pool_ops_row_after_task(struct volume_ctx *w, const struct ulid *set,
                                        const struct task *task)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, set);
    struct pool_result result = pool_ops_task_result(w, task);

    if (!ulid_is_zero(&result.snapshot.id))
        row.snapshot = result.snapshot;
    if (!ulid_is_zero(&result.repaired))
        row.check.repaired = result.repaired;
    /* `retained` describes the data that this host retains from before a failover. */
    if (task->run_count > task->failures) {
        row.retained = result.retained;
        row.retained_volumes = result.retained_volumes;
        row.retained_volumes_n = result.retained_volumes_n;
        row.fallback = result.fallback;
    }
    if (task->run_count)
        row.error = task->failures ? wire_text_sanitize(&w->draft.mem, buf_bytes(&task->error),
                                                        COPY_ROW_ERROR_MAX)
                                   : result.warning;
    return row;
}

static void report_retained(struct volume_ctx *w, const struct ulid *set)
{
    const struct volume *first = copy_set_first(w->draft.base, set);

    journal_add(w->turn->journal, w->turn->wall_us / KITH_MS, "data-aside",
                first ? first->name : bytes_str(""),
                BYTES_FMT " keeps its data from before the failover in data/_pool/%s",
                BYTES_ARG(node_display_name(&w->context->catalog, &w->context->self)),
                ulid_text(set).s);
}

/* The time of an unchanged snapshot advances in the list of the host that took it (copy_idle.h), and not in each row.
 * Without that host, the list may be deleted. */
static int64_t choose_stored_time(const struct volume_ctx *w, const struct copy_snapshot *stored,
                                  const struct copy_snapshot *next)
{
    if (!ulid_equal(&stored->id, &next->id))
        return next->time_ms;
    return next->time_ms > stored->time_ms && !node_is_alive(&w->context->catalog, &next->taken_by)
               ? next->time_ms
               : stored->time_ms;
}

void pool_ops_write_row(struct volume_ctx *w, const struct ulid *set, const struct copy_row *row)
{
    struct copy_key key = copy_key(&w->context->self, set);
    struct buf value = {0};

    if (!row) {
        (void)context_delete(w->context, w->turn, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)),
                             /* major= */ 0);
        return;
    }
    struct copy_row stored = copy_row_stored(w->turn->state, &w->context->self, set, &w->draft.mem);
    struct copy_row next = *row;

    next.snapshot.time_ms = choose_stored_time(w, &stored.snapshot, &row->snapshot);
    if (row->retained > stored.retained)
        report_retained(w, set);
    copy_row_encode(&value, &next);
    (void)context_put(w->context, w->turn, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)),
                      buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
}
