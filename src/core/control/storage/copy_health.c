#include "core/control/storage/copy_health.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/standbys.h"
#include "core/control/storage/pool_batch.h"
#include "core/control/storage/pool_ops.h"
#include "core/state/cluster_time.h"
#include "core/wire/fault_text.h"
#include "core/wire/text.h"

#define OPEN_FAILURES_MAX 2

/* A new generation may change the role of this host, and so what it has to find. */
static struct task *get_probe(struct volume_ctx *w, const struct volume *first)
{
    return tasks_get(w->tasks, w->turn, TASK_PROBE, &first->pool.set, &first->pool.generation);
}

bool copy_health_has_probed(struct volume_ctx *w, const struct volume *first)
{
    return !first->pool.policy.count || get_probe(w, first)->run_count;
}

/* A probe that could not run says nothing about the disk, so the row's fault stays. */
static struct bytes probe_disk(struct volume_ctx *w, struct task *task, const struct copy_row *row,
                               bool is_home)
{
    struct pool_order order = {.task = POOL_TASK_PROBE, .set = task->subject};
    struct bytes last = row->fault;
    kith_time interval_us = is_home || last.len ? COPY_PROBE_INTERVAL : COPY_PROBE_STANDBY_INTERVAL;

    if (!is_home)
        order.snapshot.id = row->snapshot.id;
    if (task->state == TASK_DONE)
        last = pool_ops_task_result(w, task).fault;
    if (task->state == TASK_NEW ||
        (task->state != TASK_RUNNING &&
         volume_ctx_check_deadline(w, pool_batch_next_us(task->updated_us, interval_us))))
        pool_batch_add(w, task, &order);
    if (task->state == TASK_RUNNING && pool_batch_await(w, task, interval_us, COPY_PROBE_TIMEOUT))
        return bytes_str(FAULT_TEXT_DISK_HANGS);
    return last;
}

/* Snapshots of the older data do not close a gap, but the return of the right disk does. */
static bool is_still_behind(struct volume_ctx *w, const struct volume *first,
                            const struct task *opening)
{
    const struct ulid *ahead = copy_status_find_ahead(&w->context->catalog, first);
    struct copy_snapshot found = pool_ops_task_result(w, opening).snapshot;

    if (!ahead)
        return false;
    struct copy_row standby = standbys_read_row(&w->context->catalog, first, ahead, &w->draft.mem);

    found.generation = first->pool.generation;
    return copy_has_diverged(first, &standby.snapshot, &found);
}

/* Snapshots from a clock that was ahead say nothing about which ones have followed them. */
static struct history_gap measure_gap(struct volume_ctx *w, const struct task *opening)
{
    struct pool_result found = pool_ops_task_result(w, opening);
    struct history_gap gap = {.before = turn_ulid(w->turn)};

    if (!cluster_time_is_future(w->turn->state, ulid_ms(&found.newest)))
        gap.after = found.newest;
    for (uint32_t k = 0; k < found.snapshot.ancestors_n; k++) {
        const struct ulid *id = &found.snapshot.ancestors[k];

        if (ulid_compare(id, &gap.after) > 0 && ulid_compare(id, &gap.before) < 0)
            gap.after = *id;
    }
    return gap;
}

static struct ulid adjacent_id(struct ulid id, int step)
{
    for (size_t i = sizeof(id.b); i-- > 0;) {
        int sum = id.b[i] + step;

        id.b[i] = (uint8_t)sum;
        if (id.b[i] == sum)
            break;
    }
    return id;
}

/* After a wrong clock, a standby's copy can have a higher id than any that this daemon has made. If the disk has none
 * that high either, the gap moves to that copy. It stays narrow, so that it excludes the snapshots to come. */
static void enclose_future_copies(struct history_gap *gap, struct volume_ctx *w,
                                  const struct volume *first, const struct task *opening)
{
    STANDBYS_FOREACH (id, &w->context->catalog, first) {
        struct copy_snapshot copy =
            standbys_read_row(&w->context->catalog, first, id, &w->draft.mem).snapshot;

        if (!ulid_equal(&copy.generation, &first->pool.generation) ||
            ulid_compare(&copy.id, &w->turn->ulids->last) <= 0 ||
            ulid_compare(&copy.id, &gap->before) < 0)
            continue;
        struct ulid newest = pool_ops_task_result(w, opening).newest;

        if (ulid_compare(&copy.id, &newest) > 0)
            *gap = (struct history_gap){adjacent_id(copy.id, -1), adjacent_id(copy.id, 1)};
    }
}

/* The marker holds the gap, because other hosts may replace the row of a reverted host with its later version. */
static struct history_gap find_gap(struct volume_ctx *w, const struct volume *first,
                                   const struct task *opening, struct history_gap reported)
{
    struct task *marker = tasks_get(w->tasks, w->turn, TASK_HISTORY_MARKER, &first->pool.set,
                                    &first->pool.generation);

    if (marker->state == TASK_NEW && opening->state != TASK_DONE)
        return reported;
    if (marker->state == TASK_NEW)
        marker->gap = is_still_behind(w, first, opening) ? reported : measure_gap(w, opening);
    marker->state = TASK_DONE;
    if (opening->state == TASK_DONE)
        enclose_future_copies(&marker->gap, w, first, opening);
    if (ulid_equal(&first->pool.promote, &first->home)) /* an operator prefers these data */
        marker->gap.after = marker->gap.before;
    return marker->gap;
}

void copy_health_report(struct volume_ctx *w, const struct volume *first,
                        const struct task *opening)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &first->pool.set);
    bool has_data = opening || !ulid_is_zero(&row.snapshot.id);

    if (opening && opening->failures >= OPEN_FAILURES_MAX)
        row.fault =
            wire_text_sanitize(&w->draft.mem, buf_bytes(&opening->error), COPY_ROW_FAULT_MAX);
    else if (first->pool.policy.count && has_data)
        row.fault = probe_disk(w, get_probe(w, first), &row, /* is_home= */ opening != NULL);
    else
        row.fault = (struct bytes){0};
    row.gap = opening ? find_gap(w, first, opening, row.gap) : (struct history_gap){0};
    pool_ops_write_row(w, &first->pool.set, &row);
}

void copy_health_probe_replicas(struct volume_ctx *w)
{
    struct replica_copy copy;

    if (!state_first(w->turn->state, TABLE_ID_REALM, (struct bytes){0}))
        return;
    for (struct row row = {0}; replicas_next(w->turn->state, &row, &copy, &w->draft.mem);) {
        if (!ulid_equal(&copy.node, &w->context->self) || copy_set_first(w->draft.base, &copy.set))
            continue;
        struct task *task = tasks_get(w->tasks, w->turn, TASK_PROBE, &copy.set, &(struct ulid){0});

        copy.row.fault = ulid_is_zero(&copy.row.snapshot.id)
                             ? (struct bytes){0}
                             : probe_disk(w, task, &copy.row, /* is_home= */ false);
        pool_ops_write_row(w, &copy.set, &copy.row);
    }
}
