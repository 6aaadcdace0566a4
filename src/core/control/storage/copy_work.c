#include "core/control/storage/copy_work.h"

#include "core/control/catalog/service_status.h"
#include "core/control/storage/copy_pause.h"
#include "core/state/journal.h"
#include "core/wire/gen/backup.h"
#include "core/wire/text.h"

const struct volume *copy_work_first(const struct volume_work *w, const struct volume *v)
{
    return copy_set_first(w->draft.base, &v->pool.set);
}

void copy_work_set_pool(struct volume_work *w, const struct volume *first,
                        const struct volume_pool *pool)
{
    const struct volume *v;

    SET_FOREACH(v, w, first)
    volume_draft_edit(&w->draft, v)->pool = *pool;
}

void copy_work_swap_standby(struct volume_work *w, struct volume_pool *pool,
                            const struct ulid *first, const struct ulid *gone)
{
    struct ulid *all = arena_array(&w->draft.mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*all));
    uint32_t n = 0;

    all[n++] = *first;
    for (uint32_t k = 0; k < pool->standbys_n && n < VOLUME_POOL_STANDBYS_MAX_ITEMS; k++) {
        if (!ulid_equal(&pool->standbys[k], gone) && !ulid_equal(&pool->standbys[k], first))
            all[n++] = pool->standbys[k];
    }
    pool->standbys = all;
    pool->standbys_n = n;
}

static void list_directories(struct volume_work *w, struct pool_order *order)
{
    struct pool_directory *all =
        arena_array(&w->draft.mem, POOL_ORDER_DIRECTORIES_MAX_ITEMS, sizeof(*all));
    const struct volume *v;

    order->directories = all;
    VOLUMES_FOREACH (v, w) {
        bool in_set = !ulid_is_zero(&order->set) && ulid_equal(&v->pool.set, &order->set);

        if (volume_is_directory(v->name) && (in_set || ulid_equal(&v->id, &order->volume)) &&
            order->directories_n < POOL_ORDER_DIRECTORIES_MAX_ITEMS)
            all[order->directories_n++] = (struct pool_directory){v->id, v->name};
    }
}

void copy_work_run(struct volume_work *w, struct task *task, const struct pool_order *order,
                   const struct ulid *from)
{
    const struct member *home = from ? members_get(w->context->catalog.members, from) : NULL;
    struct ulid_text name = ulid_text(ulid_is_zero(&order->volume) ? &order->set : &order->volume);
    struct effect_data_backup e = {
        .number = ++w->context->last_transfer_id, .workspace = bytes_str(name.s), .pool = true};
    struct buf encoded = {0}, header = {0};
    struct backup_order wrapper = {.task = BACKUP_TASK_POOL, .pool = *order};

    list_directories(w, &wrapper.pool);
    backup_order_encode(&encoded, &wrapper);
    e.order = buf_bytes(&encoded);
    if (home) {
        copy_wanted_encode(&header, &(struct copy_wanted){order->set, order->snapshot.id});
        e.header = buf_bytes(&header);
        e.cluster = w->turn->post->cluster;
        e.from = *from;
        e.uri = member_uri(home, ADDR_ROLE_BULK);
    }
    copy_pause_run(w, task, &e);
    task->began_us = w->turn->now_us;
    buf_deinit(&encoded);
    buf_deinit(&header);
}

bool copy_work_may_try(struct volume_work *w, const struct task *task)
{
    if (task->state != TASK_FAILED)
        return task->state == TASK_NEW;
    return volume_work_is_due(w, task->updated_us +
                                     kith_time_min(COPY_RETRY * task->failures, COPY_RETRY_MAX));
}

struct pool_result copy_work_result(struct volume_work *w, const struct task *task)
{
    struct pool_result result;
    struct wire_error err;

    if (!task->result.len ||
        pool_result_decode(&result, arena_bytes(&w->draft.mem, buf_bytes(&task->result)),
                           &w->draft.mem, &err) != 0)
        return (struct pool_result){0};
    return result;
}

struct copy_row copy_work_read(struct volume_work *w, const struct ulid *node,
                               const struct ulid *set)
{
    return copy_row_of(w->turn->state, node, set, &w->draft.mem);
}

struct copy_row copy_work_updated_row(struct volume_work *w, const struct ulid *set,
                                      const struct task *task)
{
    struct copy_row row = copy_work_read(w, &w->context->self, set);
    struct pool_result result = copy_work_result(w, task);

    if (!ulid_is_zero(&result.snapshot.id))
        row.snapshot = result.snapshot;
    /* `aside` describes the data that this host retains from before a failover. */
    if (task->runs > task->failures) {
        row.aside = result.aside;
        row.aside_volumes = result.aside_volumes;
        row.aside_volumes_n = result.aside_volumes_n;
        row.fallback = result.fallback;
    }
    if (task->runs)
        row.error = task->failures ? wire_text_sanitize(&w->draft.mem, buf_bytes(&task->why),
                                                        COPY_ROW_ERROR_MAX)
                                   : result.warning;
    return row;
}

static void report_retained(struct volume_work *w, const struct ulid *set)
{
    const struct volume *first = copy_set_first(w->draft.base, set);

    journal_add(w->turn->journal, w->turn->wall_us / KITH_MS, "data-aside",
                first ? first->name : bytes_str(""),
                BYTES_FMT " keeps its data from before the failover in data/_pool/%s",
                BYTES_ARG(node_display_name(&w->context->catalog, &w->context->self)),
                ulid_text(set).s);
}

void copy_work_write(struct volume_work *w, const struct ulid *set, const struct copy_row *row)
{
    struct copy_key key = copy_key(&w->context->self, set);
    struct buf value = {0};

    if (!row) {
        (void)context_delete(w->context, w->turn, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)),
                             /* major= */ 0);
        return;
    }
    if (row->aside > copy_work_read(w, &w->context->self, set).aside)
        report_retained(w, set);
    copy_row_encode(&value, row);
    (void)context_put(w->context, w->turn, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)),
                      buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
}
