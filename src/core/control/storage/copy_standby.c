#include "core/control/storage/copy_standby.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/host/preflight.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/blobs.h"
#include "core/control/storage/copy_fetch.h"
#include "core/control/storage/copy_health.h"
#include "core/control/storage/pool_batch.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/sync_standby.h"
#include "core/wire/text.h"

#include <string.h>

/* ---- fetching ---- */

struct task *copy_standby_fetch_task(struct volume_ctx *w, const struct volume *v)
{
    return tasks_get(w->tasks, w->turn, TASK_FETCH, &v->pool.set,
                     &pool_ops_first_volume(w, v)->move);
}

/* One failure is not enough, because a rolling update takes more room for a moment. */
static const char *check_fit(struct volume_ctx *w, const struct volume *first,
                             const struct volume_group *group)
{
    struct task *task =
        tasks_get(w->tasks, w->turn, TASK_FIT_TIMER, &first->pool.set, &first->pool.generation);

    if (volume_ctx_check_deadline(w, pool_batch_next_us(task->updated_us, COPY_FIT_INTERVAL))) {
        const struct service *s = volume_ctx_find_unplaceable(w, group, &w->context->self);

        task_end(task, w->turn, /* bytes= */ 0, s ? s->row.name : (struct bytes){0});
        (void)volume_ctx_check_deadline(w, pool_batch_next_us(task->updated_us, COPY_FIT_INTERVAL));
    }
    if (task->failures < 2)
        return "";
    return arena_printf(&w->draft.mem, "it lacks the resources for %s, or breaks its constraints",
                        buf_cstr(&task->error));
}

/* Runs preflight checks for the set's services. Returns why one of them could not start on this host, or an empty
 * string. */
static struct bytes preflight_services(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, first->name, &w->draft.mem);
    const char *why = check_fit(w, first, &group);

    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service *s = group.services[k];

        if (!service_is_active(c, s))
            continue;
        struct task *task =
            tasks_get(w->tasks, w->turn, TASK_PREFLIGHT, &s->id, startable_version(s));

        if (task->state == TASK_NEW ||
            (task->state == TASK_FAILED &&
             volume_ctx_check_deadline(w, task->updated_us + COPY_PREFLIGHT_RETRY)))
            task_set_running(task, preflight_start(w->context, w->turn, startable_spec(c, s)));
        if (task->failures)
            why = arena_printf(&w->draft.mem, "cannot start " BYTES_FMT ": %s",
                               BYTES_ARG(s->row.name), buf_cstr(&task->error));
        (void)blobs_ensure_all(w->blobs, w->context, w->turn, startable_spec(c, s));
    }
    return wire_text_sanitize(&w->draft.mem, bytes_str(why), COPY_ROW_ERROR_MAX);
}

/* Whether this host may have proposed a takeover from its copy. Consensus can commit that proposal as long as the
 * volume table is unchanged, so the copy must not be replaced. */
static bool is_takeover_pending(const struct volume_ctx *w, const struct volume *first,
                                const struct copy_snapshot *copy)
{
    const struct context *c = w->context;

    return ulid_equal(&first->pool.promote, &c->self) ||
           (first->pool.fencing != VOLUME_FENCING_OFF &&
            copy_fence_of(&c->catalog, &first->home) > first->pool.term) ||
           (first->state == VOLUME_STATE_STOPPED && ulid_equal(&copy->move, &first->move));
}

/* A failover that its standby took for lossless lacks the writes of a forced thaw. */
static struct ulid find_superseded(struct volume_ctx *w, const struct volume *first)
{
    const struct ulid *superseded = &first->pool.superseded;

    if (ulid_is_zero(superseded) ||
        pool_ops_read_row(w, &w->context->self, &first->pool.set).thaw ||
        incidents_has_thaw(w->turn->state, &first->id, superseded))
        return (struct ulid){0};
    return *superseded;
}

static void fetch_snapshot(struct volume_ctx *w, const struct volume *first)
{
    const struct volume_pool *pool = &first->pool;
    struct task *task = copy_standby_fetch_task(w, first);
    struct copy_row row = pool_ops_row_after_task(w, &pool->set, task);
    struct copy_row home = pool_ops_read_row(w, &first->home, &pool->set);
    struct copy_offer offer = {*pool, home.snapshot, home.gap, first->home};
    struct bytes preflight_error = preflight_services(w, first);
    bool should_fetch = node_is_alive(&w->context->catalog, &first->home) &&
                        ulid_equal(&home.snapshot.generation, &pool->generation) &&
                        !ulid_equal(&home.snapshot.id, &row.snapshot.id) &&
                        !is_takeover_pending(w, first, &row.snapshot) &&
                        !copy_status_find_ahead(&w->context->catalog, first) &&
                        copy_fetch_may_follow(w, &offer, &row.snapshot) &&
                        (task->state == TASK_DONE || pool_ops_is_task_due(w, task));

    if (!row.error.len || (row.unfit && !task->run_count))
        row.error = preflight_error;
    row.unfit = preflight_error.len > 0;
    row.final_failed = false;
    if (should_fetch || task->state == TASK_DONE)
        row.fetching = should_fetch ? home.snapshot.id : (struct ulid){0};
    pool_ops_write_row(w, &pool->set, &row);
    if (!should_fetch)
        return;
    struct ulid base = pool_ops_is_mounted(w, first) ? (struct ulid){0} : pool->base;
    /* A promotion may choose the present snapshot meanwhile, and then continues the passes to a standby cluster. */
    struct ulid keep[1 + REPLICA_PARENTS_MAX] = {row.snapshot.id};
    uint32_t keep_n = 1 + replicas_list_parents(keep + 1, w->turn->state, first);

    copy_fetch_start(
        w, task, &offer, &row.snapshot,
        &(struct pool_order){
            .keep = keep, .keep_n = keep_n, .superseded = find_superseded(w, first), .base = base});
}

/* ---- cleanup of sets in which this host has no role ---- */

static bool has_role_in_set(const struct volume_ctx *w, const struct ulid *set)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (!ulid_equal(&v->pool.set, set) && !ulid_equal(&v->next_set, set))
            continue;
        if (v->state == VOLUME_STATE_REMOVING
                ? volume_has_leftover_on(v, self)
                : ulid_equal(&v->home, self) || ulid_equal(&v->target, self) ||
                      copy_is_standby(v, self))
            return true;
    }
    return false;
}

/* Finds a retained data directory that is no longer a volume and has been purged. Returns NULL if there is none.
 * Retained data is what this host kept from before a failover. */
static const struct ulid *find_purged(const struct volume_ctx *w, const struct copy_row *row)
{
    for (uint32_t k = 0; k < row->retained_volumes_n; k++) {
        const struct ulid *id = &row->retained_volumes[k];

        if (!volumes_get(w->draft.base, id) && slot_data_is_dropped(w->turn->state, id))
            return id;
    }
    return NULL;
}

static void purge_retained(struct volume_ctx *w, const struct copy_row *row)
{
    const struct ulid *id = find_purged(w, row);
    struct task *task = id ? tasks_get(w->tasks, w->turn, TASK_PURGE, id, id) : NULL;

    if (task && pool_ops_is_task_due(w, task))
        pool_ops_start_task(w, task, &(struct pool_order){.task = POOL_TASK_REMOVE, .volume = *id},
                            /* from= */ NULL);
}

static bool has_purged_since(const struct volume_ctx *w, kith_time since_us)
{
    const struct task *task = w->tasks->first;

    while (task &&
           !(task->kind == TASK_PURGE && task->state == TASK_DONE && task->updated_us > since_us))
        task = task->next;
    return task != NULL;
}

static void drop_set(struct volume_ctx *w, const struct ulid *set)
{
    struct copy_key key = copy_key(&w->context->self, set);
    /* Saved snapshots keep the set's directory, so another task has to follow their removal. */
    bool has_snapshots =
        state_get(w->turn->state, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b))) != NULL;
    struct task *task =
        tasks_get(w->tasks, w->turn, TASK_DROP_SET, set, has_snapshots ? &(struct ulid){0} : set);
    const struct volume *first = copy_set_first(w->draft.base, set);
    struct pool_order order = {.task = POOL_TASK_DROP, .set = *set};
    struct copy_row row = pool_ops_row_after_task(w, set, task);

    purge_retained(w, &row);
    if (first)
        order.superseded = find_superseded(w, first);
    row.snapshot = (struct copy_snapshot){0};
    row.fetching = (struct ulid){0};
    row.sync = (struct sync_report){0};
    pool_ops_write_row(w, set, task->state == TASK_DONE && !row.retained ? NULL : &row);
    if (pool_ops_is_task_due(w, task) ||
        (task->state == TASK_DONE && row.retained &&
         (has_purged_since(w, task->began_us) ||
          volume_ctx_check_deadline(w, task->updated_us + COPY_RETAINED_POLL))))
        pool_ops_start_task(w, task, &order,
                            /* from= */ NULL);
}

static void drop_unneeded_sets(struct volume_ctx *w)
{
    struct bytes self = ulid_bytes(&w->context->self);
    struct buf sets = {0};
    struct ulid set;

    for (const struct row *row = state_first(w->turn->state, TABLE_ID_COPY, self); row;
         row = state_next(w->turn->state, row, self))
        buf_append(&sets, row->key.data + self.len, sizeof(set.b));
    for (size_t at = 0; at < sets.len; at += sizeof(set.b)) {
        memcpy(set.b, sets.data + at, sizeof(set.b));
        const struct replica *replica = pool_ops_read_row(w, &w->context->self, &set).replica;

        /* A host that lost its state may receive its rows before the volume table. */
        if ((replica ? !replica->realm.len : w->draft.base->sequence > 0) && !ulid_is_zero(&set) &&
            !has_role_in_set(w, &set))
            drop_set(w, &set);
    }
    buf_deinit(&sets);
}

void copy_standby_reconcile(struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || !(copy_is_standby(v, self) || ulid_equal(&v->target, self)) ||
            pool_ops_first_volume(w, v) != v)
            continue;
        fetch_snapshot(w, v);
        sync_standby_reconcile(w, v, is_takeover_pending(w, v, &(struct copy_snapshot){0}));
        copy_health_report(w, v, /* opening= */ NULL);
    }
    drop_unneeded_sets(w);
}
