#include "core/control/storage/copy_idle.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/storage/copy_home.h"
#include "core/control/storage/pool_batch.h"
#include "core/control/storage/pool_ops.h"

#include <string.h>

#define CLOCK_TOLERANCE_MS 1000

static const struct ulid no_set;

/* ---- when a pass can be skipped ---- */

/* A clock that is ahead would make the copies look current for long after their data have changed. Passes are safe
 * from that, because a receiver limits each snapshot's time to its own clock. That also reveals the difference. */
static bool is_clock_ahead(const struct copy_snapshot *taken, int64_t received_ms)
{
    return received_ms < taken->time_ms - CLOCK_TOLERANCE_MS;
}

static bool has_clock_jumped(const struct turn *t, const struct copy_snapshot *taken,
                             kith_time taken_us)
{
    int64_t jump_ms = (t->wall_us - (t->now_us - taken_us)) / KITH_MS - taken->time_ms;

    return jump_ms > CLOCK_TOLERANCE_MS || jump_ms < -CLOCK_TOLERANCE_MS;
}

/* A copy that was received before an upgrade lacks `taken_by`. */
static bool host_needs_pass(struct volume_ctx *w, const struct ulid *node, const struct ulid *set,
                            const struct copy_snapshot *taken)
{
    struct copy_row row = copy_row_stored(w->turn->state, node, set, &w->draft.mem);

    if (!node_is_alive(&w->context->catalog, node))
        return false;
    return copy_needs_pass(&row) ||
           (ulid_equal(&row.snapshot.id, &taken->id) &&
            (ulid_is_zero(&row.snapshot.taken_by) || is_clock_ahead(taken, row.snapshot.time_ms)));
}

static bool replica_needs_pass(struct volume_ctx *w, const struct volume_pool *pool,
                               const struct copy_snapshot *taken)
{
    struct replica_report report =
        replicas_read_data(w->turn->state, pool->realm, &w->draft.mem).report;
    struct replica_progress progress = replicas_find_progress(&report, &pool->set);

    return !progress.accepts_unchanged ||
           (ulid_equal(&progress.snapshot, &taken->id) && is_clock_ahead(taken, progress.time_ms));
}

static bool needs_pass(struct volume_ctx *w, const struct volume *first,
                       const struct copy_snapshot *taken, kith_time taken_us)
{
    const struct volume_pool *pool = &first->pool;

    for (uint32_t k = 0; k < pool->standbys_n; k++) {
        if (host_needs_pass(w, &pool->standbys[k], &pool->set, taken))
            return true;
    }
    return members_feature_level(w->context->catalog.members) < FEATURE_RESILIENCE ||
           w->turn->now_us >= taken_us + COPY_CLEANUP_INTERVAL ||
           has_clock_jumped(w->turn, taken, taken_us) ||
           host_needs_pass(w, &first->home, &pool->set, taken) ||
           (pool->realm.len && replica_needs_pass(w, pool, taken));
}

static bool has_found_no_change(struct volume_ctx *w, const struct task *compare)
{
    return compare->state == TASK_DONE && pool_ops_task_result(w, compare).unchanged;
}

bool copy_idle_is_snapshot_due(struct volume_ctx *w, const struct volume *first,
                               const struct task *snapshot, kith_time interval_us)
{
    const struct volume_pool *pool = &first->pool;
    struct pool_result taken = pool_ops_task_result(w, snapshot);

    if (!taken.unchanged || interval_us >= COPY_CLEANUP_INTERVAL)
        return volume_ctx_check_deadline(w, snapshot->began_us + interval_us);
    struct task *compare =
        tasks_get(w->tasks, w->turn, TASK_COMPARE, &pool->set, &taken.snapshot.id);
    kith_time last_us = compare->state == TASK_NEW ? snapshot->began_us : compare->began_us;

    if (compare->state != TASK_RUNNING) {
        if (compare->state != TASK_NEW && !has_found_no_change(w, compare))
            return true;
        if (!volume_ctx_check_deadline(w, pool_batch_next_us(last_us, interval_us)))
            return false;
        if (needs_pass(w, first, &taken.snapshot, snapshot->began_us))
            return true;
        taken.snapshot.time_ms = w->turn->wall_us / KITH_MS;
        pool_batch_add(w, compare,
                       &(struct pool_order){.task = POOL_TASK_COMPARE,
                                            .set = pool->set,
                                            .generation = pool->generation,
                                            .snapshot = taken.snapshot,
                                            .since_ms = taken.since_ms});
    }
    return pool_batch_await(w, compare, interval_us, COPY_COMPARE_TIMEOUT);
}

/* ---- the list of unchanged snapshots ---- */

/* The time is that of the earliest request, which precedes every comparison. */
static struct unchanged_snapshots collect_unchanged(struct volume_ctx *w, uint64_t number)
{
    struct unchanged_snapshots found = {.time_ms = w->turn->wall_us / KITH_MS};
    struct buf ids = {0};
    struct pool_order order;
    struct wire_error err;

    for (const struct task *task = w->tasks->first; task; task = task->next) {
        if (task->kind != TASK_COMPARE || task->id != number || !has_found_no_change(w, task) ||
            pool_order_decode(&order, buf_bytes(&task->order), &w->draft.mem, &err) != 0)
            continue;
        buf_append(&ids, order.snapshot.id.b, sizeof(order.snapshot.id.b));
        if (order.snapshot.time_ms < found.time_ms)
            found.time_ms = order.snapshot.time_ms;
    }
    found.ids = arena_bytes(&w->draft.mem, buf_bytes(&ids));
    buf_deinit(&ids);
    return found;
}

static_assert(UNCHANGED_SNAPSHOTS_IDS_MAX >= POOL_ORDER_BATCH_MAX_ITEMS * sizeof(struct ulid),
              "one entry has room for a whole batch");

/* Appends the ids of the snapshots that any host has as its newest, or is receiving. */
static void list_held(struct buf *ids, struct volume_ctx *w)
{
    struct copy_row copy;
    struct wire_error err;

    for (struct row row = {0}; state_walk(w->turn->state, TABLE_ID_COPY, &row);) {
        if (copy_row_decode(&copy, row.value, &w->draft.mem, &err) != 0)
            continue;
        buf_append(ids, copy.snapshot.id.b, sizeof(copy.snapshot.id.b));
        buf_append(ids, copy.fetching.b, sizeof(copy.fetching.b));
    }
}

static struct bytes filter_ids(struct bytes ids, struct bytes wanted, struct bytes unwanted,
                               struct arena *mem)
{
    struct ulid *kept = arena_array(mem, ids.len / sizeof(*kept) + 1, sizeof(*kept));
    size_t n = 0;

    for (size_t at = 0; at + sizeof(*kept) <= ids.len; at += sizeof(*kept)) {
        memcpy(kept[n].b, ids.data + at, sizeof(*kept));
        n += copy_ids_contain(wanted, &kept[n]) && !copy_ids_contain(unwanted, &kept[n]);
    }
    return bytes_of(kept, n * sizeof(*kept));
}

/* A snapshot keeps its last time while a host holds it. Otherwise the first write after a quiet hour would make the
 * copy too old for a failover, until the next one has arrived. */
static void publish_unchanged(struct volume_ctx *w, struct unchanged_snapshots newest)
{
    struct copy_row old = pool_ops_read_row(w, &w->context->self, &no_set);
    struct unchanged_snapshots *all = arena_array(&w->draft.mem, old.unchanged_n + 1, sizeof(*all));
    struct buf held = {0};
    uint32_t n = 0;

    list_held(&held, w);
    all[n++] = newest;
    for (uint32_t k = 0; k < old.unchanged_n && n < COPY_ROW_UNCHANGED_MAX_ITEMS; k++) {
        all[n].time_ms = old.unchanged[k].time_ms;
        all[n].ids = filter_ids(old.unchanged[k].ids, buf_bytes(&held), newest.ids, &w->draft.mem);
        n += all[n].ids.len > 0;
    }
    pool_ops_write_row(w, &no_set, &(struct copy_row){.unchanged = all, .unchanged_n = n});
    buf_deinit(&held);
}

void copy_idle_on_batch(struct tasks *tasks, struct context *c, struct turn *t, uint64_t number)
{
    struct volume_ctx w = {
        .context = c, .turn = t, .tasks = tasks, .draft.base = &c->catalog.volumes};
    struct unchanged_snapshots found = collect_unchanged(&w, number);

    if (found.ids.len && found.time_ms > 0)
        publish_unchanged(&w, found);
    arena_deinit(&w.draft.mem);
}

static void delete_unused_list(struct volume_ctx *w)
{
    struct copy_key key = copy_key(&w->context->self, &no_set);
    const struct row *row =
        state_get(w->turn->state, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)));

    if (row && !state_next(w->turn->state, row, ulid_bytes(&w->context->self)))
        pool_ops_write_row(w, &no_set, /* row= */ NULL);
}

/* ---- in a standby cluster ---- */

/* The time goes into the replica's own row, because the manifest drops it with the next snapshot. */
static void advance_replicas(struct volume_ctx *w, const struct realm *realm)
{
    struct replica_manifest manifest =
        replicas_read_data(w->turn->state, realm->name, &w->draft.mem).manifest;
    int64_t latest_ms = w->turn->wall_us / KITH_MS + CLOCK_TOLERANCE_MS;

    for (uint32_t k = 0; k < manifest.sources_n; k++) {
        const struct replica_source *source = &manifest.sources[k];
        struct copy_row row = pool_ops_read_row(w, &w->context->self, &source->set);

        if (!replicas_is_held(&row) || row.fault.len ||
            !ulid_equal(&row.snapshot.id, &source->snapshot.id) ||
            source->snapshot.time_ms <= row.snapshot.time_ms ||
            source->snapshot.time_ms > latest_ms)
            continue;
        row.snapshot.time_ms = source->snapshot.time_ms;
        pool_ops_write_row(w, &source->set, &row);
    }
}

void copy_idle_reconcile(struct volume_ctx *w)
{
    struct realm realm;

    for (struct row row = {0}; realm_rows_next(w->turn->state, &row, &realm, &w->draft.mem);) {
        if (!realm.row.active)
            advance_replicas(w, &realm);
    }
    delete_unused_list(w);
}
