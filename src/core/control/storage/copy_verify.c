#include "core/control/storage/copy_verify.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/standbys.h"
#include "core/control/storage/copy_standby.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/volume_move.h"
#include "core/state/journal.h"
#include "core/wire/text.h"

/* ---- results ---- */

static void report_result(struct volume_ctx *w, const struct copy_demands *d, const char *kind,
                          struct bytes text)
{
    journal_add(
        w->turn->journal, w->turn->wall_us / KITH_MS, kind, d->name, BYTES_FMT ": " BYTES_FMT,
        BYTES_ARG(node_display_name(&w->context->catalog, &w->context->self)), BYTES_ARG(text));
}

static void record_damage(struct volume_ctx *w, const struct copy_demands *d, struct copy_row *row,
                          struct bytes damage)
{
    row->check.persistent = copy_is_damaged(row);
    row->check.damaged = row->snapshot.id;
    row->check.error = bytes_str(arena_printf(&w->draft.mem, "its copy is damaged%s: " BYTES_FMT,
                                              row->check.persistent ? " again, so check its disk"
                                                                    : ", and is being replaced",
                                              BYTES_ARG(damage)));
    report_result(w, d, "copy-damaged", row->check.error);
}

static void record_result(struct volume_ctx *w, const struct copy_demands *d, struct copy_row *row,
                          struct task *task)
{
    struct bytes damage = pool_ops_task_result(w, task).damage;
    struct copy_check *check = &row->check;

    if (task->failures) {
        const char *why =
            arena_printf(&w->draft.mem, "cannot verify its copy: %s", buf_cstr(&task->error));

        check->error = wire_text_sanitize(&w->draft.mem, bytes_str(why), COPY_CHECK_ERROR_MAX);
        check->persistent = true;
    } else if (damage.len) {
        record_damage(w, d, row, damage);
    } else {
        if (copy_is_damaged(row))
            report_result(w, d, "copy-repaired", bytes_str("its new copy is sound"));
        check->error = (struct bytes){0};
        check->damaged = (struct ulid){0};
        check->persistent = false;
    }
    check->time_ms = w->turn->wall_us / KITH_MS;
    pool_ops_write_row(w, &d->set, row);
    task->state = TASK_NEW;
    task->failures = 0;
}

/* ---- when to verify ---- */

static bool is_running(const struct task *task)
{
    return task->kind == TASK_VERIFY && task->state == TASK_RUNNING;
}

/* Scheduled verifications run one at a time, because they compete with the services for the disk. */
static bool is_scheduled(struct volume_ctx *w, const struct copy_row *row)
{
    int64_t now_ms = w->turn->wall_us / KITH_MS, last_ms = row->check.time_ms;
    kith_time interval_us = row->check.error.len ? POOL_OPS_RETRY_MAX : COPY_VERIFY_INTERVAL;

    for (const struct task *task = w->tasks->first; task; task = task->next) {
        if (is_running(task))
            return false;
    }
    if (copy_is_damaged(row))
        interval_us = row->check.persistent ? COPY_REPAIR_INTERVAL : 0;
    return last_ms <= 0 || last_ms > now_ms ||
           volume_ctx_check_deadline(w,
                                     w->turn->now_us + interval_us - (now_ms - last_ms) * KITH_MS);
}

static bool has_fetched(struct volume_ctx *w, const struct volume *first)
{
    const struct task *fetch = copy_standby_fetch_task(w, first);

    return fetch->run_count > fetch->failures;
}

/* The task's key is the move or the request, so neither is answered by a verification that began before it. */
void copy_verify_run(struct volume_ctx *w, const struct copy_demands *demands)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &demands->set);
    bool for_move = !ulid_is_zero(&demands->move) && !ulid_equal(&row.check.move, &demands->move);
    const struct ulid *key = &demands->request;
    struct ulid *answered = &row.check.request;

    if (for_move) {
        key = &demands->move;
        answered = &row.check.move;
    } else if (!ulid_equal(&row.check.realm_request, &demands->realm_request)) {
        key = &demands->realm_request;
        answered = &row.check.realm_request;
    }
    struct task *task = tasks_get(w->tasks, w->turn, TASK_VERIFY, &demands->set, key);

    if (task->state == TASK_DONE || task->failures >= COPY_VERIFY_ATTEMPTS) {
        *answered = *key;
        record_result(w, demands, &row, task);
        (void)volume_ctx_check_deadline(w, w->turn->now_us + KITH_MS); /* for the next demand */
        return;
    }
    if (ulid_is_zero(&row.snapshot.id) || copy_needs_repair(&row) || w->context->leaving ||
        !pool_ops_is_task_due(w, task))
        return;
    if (for_move ? !demands->awaits_pass : !ulid_equal(answered, key) || is_scheduled(w, &row))
        pool_ops_start_task(w, task,
                            &(struct pool_order){.task = POOL_TASK_VERIFY,
                                                 .set = demands->set,
                                                 .snapshot.id = row.snapshot.id},
                            /* from= */ NULL);
}

static void verify_standby_copy(struct volume_ctx *w, const struct volume *first)
{
    struct copy_demands demands = {
        .set = first->pool.set, .name = first->name, .request = first->pool.verify};

    if (first->state == VOLUME_STATE_COPYING && !first->urgent &&
        ulid_equal(&first->target, &w->context->self)) {
        demands.move = first->move;
        demands.awaits_pass = !has_fetched(w, first);
    }
    copy_verify_run(w, &demands);
}

void copy_verify_reconcile(struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || pool_ops_first_volume(w, v) != v)
            continue;
        struct copy_row row = pool_ops_read_row(w, self, &v->pool.set);

        if (copy_is_standby(v, self) || ulid_equal(&v->target, self)) {
            verify_standby_copy(w, v);
        } else if (row.check.time_ms) { /* it says nothing about a later copy */
            row.check = (struct copy_check){0};
            pool_ops_write_row(w, &v->pool.set, &row);
        }
    }
}

/* ---- decisions that depend on the result ---- */

bool copy_verify_allows_move(struct volume_ctx *w, const struct volume *v)
{
    struct copy_check check = pool_ops_read_row(w, &w->context->self, &v->pool.set).check;

    if (!ulid_equal(&check.move, &v->move))
        return false;
    if (check.persistent)
        volume_move_cancel(w, v, arena_str(&w->draft.mem, check.error));
    return !check.error.len;
}

bool copy_verify_is_trusted(const struct volume_ctx *w, const struct copy_row *row)
{
    if (row->check.time_ms)
        return !row->check.error.len;
    /* An older version never verifies its copy. */
    return members_feature_level(w->context->catalog.members) <
           (replicas_is_held(row) ? FEATURE_RESILIENCE : FEATURE_DURABILITY);
}

bool copy_verify_awaits_snapshot(struct volume_ctx *w, const struct volume *first,
                                 const struct ulid *newest)
{
    STANDBYS_FOREACH (id, &w->context->catalog, first) {
        struct copy_row row = standbys_read_row(&w->context->catalog, first, id, &w->draft.mem);

        if (copy_needs_repair(&row) && ulid_equal(&row.snapshot.id, newest))
            return true;
    }
    return false;
}
