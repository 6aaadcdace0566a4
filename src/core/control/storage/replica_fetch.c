#include "core/control/storage/replica_fetch.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/tags.h"
#include "core/control/host/preflight.h"
#include "core/control/placement/coordinator.h"
#include "core/control/placement/ranking.h"
#include "core/control/storage/copy_fetch.h"
#include "core/control/storage/copy_verify.h"
#include "core/control/storage/pool_ops.h"
#include "core/wire/stream_names.h"

/* One set of a manifest. */
struct replica_ctx {
    struct volume_ctx *w;
    const struct realm *realm;
    uint64_t epoch; /* of the manifest */
    const struct replica_source *source;
    struct volume_group group;
};

static bool has_waited(struct volume_ctx *w, enum task_kind timer, const struct ulid *set,
                       const struct ulid *key, kith_time delay_us)
{
    return volume_ctx_check_deadline(w, tasks_get(w->tasks, w->turn, timer, set, key)->updated_us +
                                            delay_us);
}

/* ---- the holder ---- */

static bool may_run_group(const struct replica_ctx *ctx, const struct member *m)
{
    const struct context *c = ctx->w->context;

    for (uint32_t k = 0; k < ctx->group.services_n; k++) {
        if (!tags_allow_service(m, target_spec(&c->catalog, ctx->group.services[k])))
            return false;
    }
    return !drains_has(&c->drains, &m->id);
}

enum holding {                  /* from worst to best */
               HOLDING_STUCK,   /* it should replace a failing copy, but cannot fetch one */
               HOLDING_FAILING, /* its disk keeps damaging the copy */
               HOLDING_NOTHING,
               HOLDING_STARTED,
               HOLDING_COMPLETE,
               HOLDING_COUNT
};

static bool has_failing_copy(const struct replica_ctx *ctx)
{
    struct replica_copy copy;

    for (struct row row = {0};
         replicas_next(ctx->w->turn->state, &row, &copy, &ctx->w->draft.mem);) {
        if (ulid_equal(&copy.set, &ctx->source->set) && copy.row.check.persistent &&
            node_is_alive(&ctx->w->context->catalog, &copy.node))
            return true;
    }
    return false;
}

static enum holding assess_holding(const struct replica_ctx *ctx, const struct ulid *node)
{
    struct copy_row row = pool_ops_read_row(ctx->w, node, &ctx->source->set);

    if (!replicas_is_held(&row))
        return HOLDING_NOTHING;
    if (row.check.persistent)
        return HOLDING_FAILING;
    if (!ulid_is_zero(&row.snapshot.id))
        return HOLDING_COMPLETE;
    return row.unfit && has_failing_copy(ctx) ? HOLDING_STUCK : HOLDING_STARTED;
}

/* The higher the better. A host that cannot run the services still protects the data. */
static unsigned rank_host(const struct replica_ctx *ctx, const struct member *m)
{
    unsigned holding = assess_holding(ctx, &m->id);

    return may_run_group(ctx, m) ? HOLDING_COUNT + holding : holding;
}

/* Its obstacle may pass, as an outage of the bridge does. */
static bool should_retry_beside(const struct replica_ctx *ctx, const struct ulid *holder)
{
    return assess_holding(ctx, &ctx->w->context->self) == HOLDING_STUCK &&
           assess_holding(ctx, holder) == HOLDING_FAILING;
}

static struct ulid choose_holder(const struct replica_ctx *ctx)
{
    const struct catalog *c = &ctx->w->context->catalog;
    struct ulid best = {0};
    uint64_t best_score = 0;
    unsigned best_rank = 0;

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        uint64_t score = rendezvous_score(&ctx->source->set, &m->id, /* weight= */ 1);
        unsigned rank = rank_host(ctx, m);

        if (!node_is_alive(c, &m->id) || rank < best_rank ||
            (rank == best_rank && score < best_score))
            continue;
        best = m->id;
        best_rank = rank;
        best_score = score;
    }
    return best;
}

static bool awaits_previous_holder(const struct replica_ctx *ctx)
{
    const struct catalog *c = &ctx->w->context->catalog;
    struct replica_copy newest;

    return replicas_find_newest(c, &ctx->source->set, /* live_only= */ false, &newest,
                                &ctx->w->draft.mem) &&
           !node_is_alive(c, &newest.node) &&
           !has_waited(ctx->w, TASK_REPLICA_TIMER, &newest.set, &newest.node, REPLICA_HOLDER_WAIT);
}

/* copy_standby.h deletes a replica that has no realm. */
static void give_up_replica(struct volume_ctx *w, const struct ulid *set)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, set);

    row.replica = &(struct replica){0};
    row.check = (struct copy_check){0};
    pool_ops_write_row(w, set, &row);
}

static void give_up_if_replaced(const struct replica_ctx *ctx, const struct ulid *holder)
{
    struct copy_row own = pool_ops_read_row(ctx->w, &ctx->w->context->self, &ctx->source->set);
    struct copy_row other = pool_ops_read_row(ctx->w, holder, &ctx->source->set);

    if (replicas_is_held(&own) && replicas_is_held(&other) &&
        copy_verify_is_trusted(ctx->w, &other) && other.replica->epoch >= own.replica->epoch &&
        ulid_compare(&other.snapshot.id, &own.snapshot.id) >= 0)
        give_up_replica(ctx->w, &ctx->source->set);
}

/* ---- passes ---- */

/* A volume that has joined the set since the snapshot is left out. */
static const struct replica *describe_replica(const struct replica_ctx *ctx,
                                              const struct copy_snapshot *snapshot)
{
    struct arena *mem = &ctx->w->draft.mem;
    struct replica_volume *volumes = arena_array(mem, ctx->source->volumes_n, sizeof(*volumes));
    struct replica *replica = arena_alloc(mem, sizeof(*replica));

    *replica = (struct replica){.realm = ctx->realm->name,
                                .volumes = volumes,
                                .epoch = ulid_is_zero(&snapshot->id) ? 0 : ctx->epoch};
    for (uint32_t k = 0; k < ctx->source->volumes_n; k++) {
        if (copy_has_volume(snapshot, &ctx->source->volumes[k].id))
            volumes[replica->volumes_n++] = ctx->source->volumes[k];
    }
    return replica;
}

/* Returns false if the bridge was removed. */
static bool make_offer(const struct replica_ctx *ctx, struct copy_offer *ret)
{
    const struct replica_source *source = ctx->source;

    *ret = (struct copy_offer){.pool = {.set = source->set,
                                        .generation = source->snapshot.generation,
                                        .base = source->base,
                                        .superseded = source->superseded},
                               .snapshot = source->snapshot,
                               .gap = source->gap};
    return replicas_find_realm_partner(&ctx->w->context->catalog, ctx->realm, &ret->from);
}

/* A snapshot from before the last change of roles is not in the active cluster's history. Neither is that of a holder
 * which another has overtaken, because the home keeps only the newest one. */
static struct copy_snapshot find_comparable_copy(const struct replica_ctx *ctx,
                                                 const struct copy_row *row)
{
    const struct catalog *c = &ctx->w->context->catalog;
    struct replica_copy newest;
    bool is_overtaken = replicas_find_newest(c, &ctx->source->set, /* live_only= */ false, &newest,
                                             &ctx->w->draft.mem) &&
                        !ulid_equal(&newest.node, &c->self) &&
                        ulid_compare(&newest.row.snapshot.id, &row->snapshot.id) > 0;

    return replicas_is_current(&ctx->realm->row, row->replica->epoch) && !is_overtaken
               ? row->snapshot
               : (struct copy_snapshot){0};
}

/* A takeover may choose the present snapshot during the pass, and a drill may be cloning an earlier one. */
static void keep_snapshots(struct volume_ctx *w, struct pool_order *order,
                           const struct ulid *present)
{
    struct ulid *keep = arena_array(&w->draft.mem, POOL_ORDER_KEEP_MAX_ITEMS, sizeof(*keep));
    const struct volume *v;

    order->keep = keep;
    keep[order->keep_n++] = *present;
    VOLUMES_FOREACH (v, w) {
        if (v->state == VOLUME_STATE_CREATING && ulid_equal(&v->origin.set, &order->set) &&
            order->keep_n < POOL_ORDER_KEEP_MAX_ITEMS)
            keep[order->keep_n++] = v->origin.snapshot;
    }
}

/* With `base`, a previous home deletes its generation only if the other cluster has continued from exactly that. */
static void start_pass(const struct replica_ctx *ctx, struct task *task, const struct copy_row *row,
                       const struct copy_offer *offer, const struct copy_snapshot *copy)
{
    const struct replica_source *source = ctx->source;
    struct pool_directory *dirs = arena_array(&ctx->w->draft.mem, source->volumes_n, sizeof(*dirs));
    struct pool_order order = {.set = source->set, .base = source->base, .directories = dirs};

    for (uint32_t k = 0; k < source->volumes_n; k++) {
        if (volume_is_directory(source->volumes[k].name))
            dirs[order.directories_n++] =
                (struct pool_directory){source->volumes[k].id, source->volumes[k].name};
    }
    keep_snapshots(ctx->w, &order, &row->snapshot.id);
    copy_fetch_start(ctx->w, task, offer, copy, &order);
}

/* A new snapshot in the manifest shows that. */
static bool has_bridge_returned(const struct replica_ctx *ctx, const struct task *task,
                                const struct copy_row *row)
{
    return task->state == TASK_FAILED &&
           bytes_equal_str(buf_bytes(&task->error), STREAM_BRIDGE_DOWN) &&
           !ulid_equal(&row->fetching, &ctx->source->snapshot.id);
}

static void fetch_snapshot(const struct replica_ctx *ctx)
{
    struct volume_ctx *w = ctx->w;
    const struct ulid *set = &ctx->source->set;
    struct task *task = tasks_get(w->tasks, w->turn, TASK_REPLICA_FETCH, set, set);
    struct copy_row row = pool_ops_row_after_task(w, set, task);
    struct copy_offer offer;

    if (!replicas_is_held(&row)) /* the snapshots from an earlier role may be gone */
        row.snapshot = (struct copy_snapshot){0};
    if (!replicas_is_held(&row) || task->result.len)
        row.replica = describe_replica(ctx, &row.snapshot);
    struct copy_snapshot copy = find_comparable_copy(ctx, &row);
    bool should_fetch = make_offer(ctx, &offer) && !ulid_is_zero(&offer.snapshot.id) &&
                        !ulid_equal(&offer.snapshot.id, &row.snapshot.id) &&
                        copy_fetch_may_follow(w, &offer, &copy) &&
                        (task->state == TASK_DONE || has_bridge_returned(ctx, task, &row) ||
                         pool_ops_is_task_due(w, task));

    if (should_fetch || task->state == TASK_DONE)
        row.fetching = should_fetch ? ctx->source->snapshot.id : (struct ulid){0};
    if (task->run_count)
        row.unfit = task->failures > 0;
    pool_ops_write_row(w, set, &row);
    if (should_fetch)
        start_pass(ctx, task, &row, &offer, &copy);
}

/* A previous home is verified once it has received a snapshot. */
static void verify_replica(const struct replica_ctx *ctx)
{
    struct copy_row row = pool_ops_read_row(ctx->w, &ctx->w->context->self, &ctx->source->set);

    if (replicas_is_held(&row) && replicas_is_current(&ctx->realm->row, row.replica->epoch))
        copy_verify_run(ctx->w,
                        &(struct copy_demands){.set = ctx->source->set,
                                               .name = ctx->source->volumes[0].name,
                                               .move = replicas_takeover_id(&ctx->realm->row),
                                               .request = ctx->source->verify,
                                               .realm_request = ctx->realm->row.verify});
}

/* ---- images ---- */

/* A preflight check gets the image from the other cluster, or else from its registry. */
static void fetch_image(struct volume_ctx *w, const struct service *s)
{
    const struct service_spec *spec = target_spec(&w->context->catalog, s);

    if (!spec || !spec->container.image.len)
        return;
    struct task *task = tasks_get(w->tasks, w->turn, TASK_PREFLIGHT, &s->id, &s->row.spec);

    if (pool_ops_is_task_due(w, task))
        task_set_running(task, preflight_start(w->context, w->turn, spec));
}

static void fetch_images(struct volume_ctx *w, const struct realm *realm)
{
    const struct catalog *c = &w->context->catalog;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->replicated && service_exists(c, s) && realm_has_service(&realm->row, s->row.name) &&
            coordinator_is_self(c, &s->id))
            fetch_image(w, s);
    }
}

/* ---- all sets ---- */

static void reconcile_set(struct replica_ctx *ctx)
{
    struct volume_ctx *w = ctx->w;

    ctx->group = volumes_group(&w->context->catalog, ctx->source->volumes[0].name, &w->draft.mem);
    struct ulid holder = choose_holder(ctx);

    if (!ulid_equal(&holder, &w->context->self) && !should_retry_beside(ctx, &holder)) {
        give_up_if_replaced(ctx, &holder);
    } else if (!awaits_previous_holder(ctx)) {
        fetch_snapshot(ctx);
        for (uint32_t k = 0; k < ctx->group.services_n; k++)
            fetch_image(w, ctx->group.services[k]);
    }
    verify_replica(ctx);
}

static void give_up_unlisted(struct volume_ctx *w, const struct realm *realm,
                             const struct replica_manifest *manifest)
{
    struct replica_copy copy;

    for (struct row row = {0}; replicas_next(w->turn->state, &row, &copy, &w->draft.mem);) {
        if (ulid_equal(&copy.node, &w->context->self) &&
            bytes_equal(copy.row.replica->realm, realm->name) &&
            !replicas_find_source(manifest, &copy.set) &&
            has_waited(w, TASK_UNLISTED_TIMER, &copy.set, &copy.set, REPLICA_UNLISTED_WAIT))
            give_up_replica(w, &copy.set);
    }
}

static void reconcile_realm(struct volume_ctx *w, const struct realm *realm)
{
    struct replica_manifest manifest =
        replicas_read_data(w->turn->state, realm->name, &w->draft.mem).manifest;

    if (!realm->row.interval_ms)
        manifest.sources_n = 0;
    else if (!replicas_is_current(&realm->row, manifest.epoch))
        return;
    for (uint32_t k = 0; k < manifest.sources_n; k++) {
        const struct replica_source *source = &manifest.sources[k];

        if (!ulid_is_zero(&source->set) && source->volumes_n &&
            !copy_set_first(w->draft.base, &source->set))
            reconcile_set(&(struct replica_ctx){
                .w = w, .realm = realm, .epoch = manifest.epoch, .source = source});
    }
    give_up_unlisted(w, realm, &manifest);
    fetch_images(w, realm);
}

void replica_fetch_reconcile(struct volume_ctx *w)
{
    struct realm realm;

    for (struct row row = {0}; realm_rows_next(w->turn->state, &row, &realm, &w->draft.mem);) {
        if (realm.row.epoch && !realm.row.active)
            reconcile_realm(w, &realm);
    }
}
