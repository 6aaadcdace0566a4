#include "core/control/placement/descheduler.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/common/context.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"
#include "core/wire/text.h"

struct descheduler_pass {
    struct scheduler *scheduler;
    struct context *context;
    struct turn *turn;
    struct ranking ranking;
    bool has_violation;
};

bool descheduler_can_move(const struct service_spec *spec)
{
    return spec->job.kind == JOB_KIND_NONE && !spec->every_host && !spec_is_stateful(spec) &&
           spec->partition != PARTITION_OWNER;
}

/* No slot is moving, and every live host has reported its instance. An unreported instance may still be refused. */
static bool is_service_settled(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (node_is_alive(c, &p->row.node) &&
            (placement_is_moving(p) || !catalog_placed_instance(c, p)))
            return false;
    }
    return service_count_running(c, s) <= service_desired_count(c, s);
}

/* Moves the slot, if another host can run it. In the recorded reason, `why` follows the name of the old host. */
static void move_slot(struct descheduler_pass *pass, struct service *s, const struct placement *p,
                      struct buf *why)
{
    const struct catalog *c = &pass->context->catalog;
    struct placement_row row = {.node = p->row.node, .instance = p->row.instance, .reasons_n = 1};

    if (!scheduler_pick_target(pass->scheduler, pass->context, pass->turn, s, &p->slot,
                               /* wanted= */ NULL, &row.move_to))
        return;
    const char *text =
        arena_printf(pass->ranking.mem, "it moves to " BYTES_FMT ", since " BYTES_FMT " %s",
                     BYTES_ARG(node_name(c, &row.move_to)), BYTES_ARG(node_name(c, &p->row.node)),
                     buf_cstr(why));
    struct bytes reason = wire_text_clip(bytes_str(text), PLACEMENT_ROW_REASONS_MAX);

    row.reasons = &reason;
    (void)scheduler_write_placement(pass->context, pass->turn, s, &p->slot, &row);
}

/* Moves the first slot that violates a rule. If no other host accepts that slot, none would accept the others. */
static void fix_violation(struct descheduler_pass *pass, struct service *s)
{
    const struct catalog *c = &pass->context->catalog;
    struct placement *p;
    struct buf why = {0};

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ranked_host *h = ranking_find_host(&pass->ranking, &p->row.node);

        if (!h || !h->conflict.other.len || !service_wants_slot(c, s, &p->slot))
            continue;
        const struct service *other = catalog_find(c, h->conflict.other);

        pass->has_violation = true;
        colocation_print(&why, &h->conflict);
        if (other && is_service_settled(c, s) && is_service_settled(c, other))
            move_slot(pass, s, p, &why);
        break;
    }
    buf_deinit(&why);
}

/* Among the hosts that only place.not_with excludes, returns the one with the fewest conflicting instances. Returns
 * NULL if there is none, or if some host is already eligible. */
static const struct ranked_host *find_host_to_free(struct descheduler_pass *pass, struct service *s)
{
    const struct catalog *c = &pass->context->catalog;
    struct slot_eval v = {.service = s, .slot = slot_ordinal(0)};
    const struct ranked_host *best = NULL;

    for (size_t k = 0; k < pass->ranking.count; k++) {
        const struct ranked_host *h = &pass->ranking.hosts[k];
        struct ranked_host without = *h;
        const struct service *other = catalog_find(c, h->conflict.other);

        if (h->conflict.kind == AFFINITY_KIND_NOT_WITH && other &&
            descheduler_can_move(startable_spec(c, other)))
            without.conflict = (struct affinity_exclusion){0};
        if (host_select_evaluate(pass->scheduler, pass->context, pass->turn, &v, &without,
                                 /* data_host= */ NULL) != HOST_ELIGIBLE)
            continue;
        if (!h->conflict.other.len)
            return NULL;
        best = best && best->blockers <= h->blockers ? best : h;
    }
    return best;
}

/* Whether the service runs nowhere and has no data that binds it to a host. If it has, fix_violation() moves the
 * conflicting instances off that host. */
static bool is_unplaced(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i = catalog_placed_instance(c, p);
        struct data_location data = slot_data_locate(c, p);

        if ((i && (instance_is_done(i) || instance_is_healthy(c, i))) ||
            node_is_restarting(c, &p->row.node) ||
            (slot_data_follows_slot(c, startable_spec(c, s), p) && !ulid_is_zero(&data.node)))
            return false;
    }
    return !s->is_job && !service_is_per_host(s) && service_desired_count(c, s) &&
           !service_count_running(c, s);
}

static void free_host_for(struct descheduler_pass *pass, struct service *s)
{
    const struct catalog *c = &pass->context->catalog;
    const struct ranked_host *h = find_host_to_free(pass, s);
    struct service *other = h ? catalog_find(c, h->conflict.other) : NULL;
    struct placement *p;
    struct buf why = {0};

    if (!other || !is_service_settled(c, other))
        return;
    buf_printf(&why, "must be freed for " BYTES_FMT ", which has no other host",
               BYTES_ARG(s->row.name));
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(other))
    {
        if (ulid_equal(&p->row.node, &h->node)) {
            move_slot(pass, other, p, &why);
            break;
        }
    }
    buf_deinit(&why);
}

static void check_service(struct descheduler_pass *pass, struct service *s)
{
    const struct catalog *c = &pass->context->catalog;

    if (!s || !service_is_active(c, s))
        return;
    ranking_select_service(&pass->ranking, c, s);
    pass->has_violation =
        pass->has_violation || (service_desired_count(c, s) && !service_count_running(c, s));
    if (is_unplaced(c, s))
        free_host_for(pass, s);
    else if (descheduler_can_move(startable_spec(c, s)))
        fix_violation(pass, s);
}

/* Services that declare a rule move first. The services that it names move only if the declaring one does not. */
static bool check_all_services(struct scheduler *scheduler, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct descheduler_pass pass = {
        .scheduler = scheduler, .context = c, .turn = t, .ranking.mem = &mem};
    const struct name_ref *m;

    for (m = name_refs_first_any_affinity(&c->catalog); m; m = name_refs_next_any(m))
        check_service(&pass, m->service);
    for (m = name_refs_first_any_affinity(&c->catalog); m; m = name_refs_next_any(m)) {
        if (!name_refs_next(m)) /* once for each name */
            check_service(&pass, catalog_find(&c->catalog, m->name));
    }
    arena_deinit(&mem);
    return pass.has_violation;
}

kith_time descheduler_reconcile(struct scheduler *scheduler, struct descheduler *d,
                                struct context *c, struct turn *t)
{
    if (!affinity_is_used(&c->catalog) || c->halting || c->leaving ||
        (d->generation == c->catalog.placement_version && !d->has_violation))
        return KITH_NEVER;
    if (t->now_us < d->next_check_us)
        return d->next_check_us;
    d->next_check_us = t->now_us + DESCHEDULER_INTERVAL;
    d->generation = c->catalog.placement_version;
    d->has_violation =
        coordinator_is_self(&c->catalog, &(struct ulid){0}) && check_all_services(scheduler, c, t);
    return d->has_violation ? d->next_check_us : KITH_NEVER;
}
