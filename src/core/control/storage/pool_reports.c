#include "core/control/storage/pool_reports.h"

#include "core/control/catalog/incidents.h"
#include "core/control/catalog/service_status.h"
#include "core/control/storage/pool_ops.h"
#include "core/state/journal.h"
#include "core/wire/task_flags.h"
#include "lib/base/copy_limits.h"

static void record_full_pool(struct volume_ctx *w)
{
    const struct context *c = w->context;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || !ulid_equal(&v->home, &c->self))
            continue;
        struct copy_row row = pool_ops_read_row(w, &c->self, &v->pool.set);

        row.full_ms = w->turn->wall_us / KITH_MS;
        pool_ops_write_row(w, &v->pool.set, &row);
        journal_add_once(w->turn->journal, row.full_ms, "pool-full", v->name,
                         "the pool of " BYTES_FMT " ran out of space, so writes may have failed",
                         BYTES_ARG(node_display_name(&c->catalog, &c->self)));
    }
}

static bool has_row(const struct volume_ctx *w, const struct ulid *set)
{
    struct copy_key key = copy_key(&w->context->self, set);

    return state_get(w->turn->state, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b))) ||
           state_get(w->turn->state, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b)));
}

/* A row makes this host drop a set in which it has no role (copy_standby.h). A drop adds no row, or two sets that
 * cannot be deleted would be dropped in turn forever. */
static void handle_stray_set(struct volume_ctx *w, const struct task *task, const struct ulid *set)
{
    const struct context *c = w->context;
    const struct volume *first = copy_set_first(w->draft.base, set);

    if (first && node_is_alive(&c->catalog, &first->home) && task->kind != TASK_DROP_SET)
        pool_ops_write_row(w, set, &(struct copy_row){0});
    else
        journal_add_once(w->turn->journal, w->turn->wall_us / KITH_MS, "data-aside",
                         first ? first->name : bytes_str(""),
                         BYTES_FMT " retains data that no volume uses in data/_pool/%s",
                         BYTES_ARG(node_display_name(&c->catalog, &c->self)), ulid_text(set).s);
}

/* Only a task's first result is examined, so that passes do not repeat the report. */
static void find_stray_sets(struct volume_ctx *w, const struct task *task,
                            const struct pool_result *result)
{
    for (uint32_t k = 0; task->run_count <= task->failures && k < result->sets_n; k++) {
        if (!has_row(w, &result->sets[k]))
            handle_stray_set(w, task, &result->sets[k]);
    }
}

static void examine_result(struct volume_ctx *w, const struct task *task, struct bytes encoded)
{
    struct pool_result result;
    struct wire_error err;
    const struct volume *v;

    if ((task->kind != TASK_OPEN && task->kind != TASK_FETCH && task->kind != TASK_DROP_SET) ||
        pool_result_decode(&result, encoded, &w->draft.mem, &err) != 0)
        return;
    find_stray_sets(w, task, &result);
    if (ulid_is_zero(&result.unchanged_generation))
        return;
    /* Nothing was written after the promoted copy, so the failover has lost nothing after all. */
    VOLUMES_FOREACH (v, w) {
        if (ulid_equal(&v->pool.set, &task->subject))
            (void)incidents_close(w->turn, &v->id, &result.unchanged_generation);
    }
}

void pool_reports_on_result(struct tasks *tasks, struct context *c, struct turn *t,
                            const struct event_data_moved *e)
{
    struct volume_ctx w = {.context = c, .turn = t, .draft.base = &c->catalog.volumes};
    const struct task *task = tasks_find_running(tasks, e->number);

    if (e->number == TASK_FLAG(POOL_FULL))
        record_full_pool(&w);
    else if (task && e->result.len)
        examine_result(&w, task, e->result);
    arena_deinit(&w.draft.mem);
}
