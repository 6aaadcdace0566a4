#include "core/control/placement/impact.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/edges.h"

#include <stdlib.h>

struct reverse_edge { /* a reverse edge, from a dependency to its dependent */
    struct reverse_edge *next;
    struct impact_node *dependent;
    enum on_loss on_loss;
    bool optional;
};

struct impact_node { /* a service and its result in the current query */
    const struct service *service;
    struct reverse_edge *dependents;
    enum impact_effect effect;
    enum impact_effect baseline;       /* only more severe effects are reported */
    const struct impact_node *through; /* the dependency that causes the effect; NULL if direct */
    const struct reverse_edge *by;
    uint32_t lost, moving; /* slots on lost hosts that cannot move, and that can */
    uint32_t running;      /* slots on lost hosts whose instance is running */
    bool needs_cold_start; /* no running instance survives */
    bool queued;
    struct impact_node *next; /* in the queue */
};

struct impact {
    const struct catalog *catalog;
    struct impact_node *nodes; /* sorted by id */
    uint32_t count;
    struct impact_node *first, *last; /* queue of services whose effect must be propagated */
};

static int compare_service_id(const void *key, const void *element)
{
    const struct impact_node *h = element;

    return ulid_compare(key, &h->service->id);
}

static struct impact_node *find_impact_node(const struct impact *all, const struct service *s)
{
    return bsearch(&s->id, all->nodes, all->count, sizeof(*all->nodes), compare_service_id);
}

static void add_reverse_edges(struct impact *all, struct impact_node *dependent, struct arena *mem)
{
    const struct service_spec *spec = service_spec(all->catalog, dependent->service);

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(all->catalog, dependent->service, spec, k);

        if (!e.to || e.held || !service_must_keep_serving(all->catalog, e.to))
            continue;
        struct impact_node *to = find_impact_node(all, e.to);
        struct reverse_edge *use = arena_alloc(mem, sizeof(*use));

        *use = (struct reverse_edge){to->dependents, dependent, e.on_loss, e.optional};
        to->dependents = use;
    }
}

struct impact *impact_new(const struct catalog *c, struct arena *mem)
{
    struct impact *all = arena_alloc(mem, sizeof(*all));
    const struct service *s;

    all->catalog = c;
    all->nodes = arena_array(mem, c->services.count + 1, sizeof(*all->nodes));
    SERVICES_FOREACH(s, c)
    all->nodes[all->count++].service = s;
    for (uint32_t k = 0; k < all->count; k++) {
        if (service_active(c, all->nodes[k].service))
            add_reverse_edges(all, &all->nodes[k], mem);
    }
    return all;
}

/* ---- propagation ---- */

static void reset_effects(struct impact *all)
{
    for (uint32_t k = 0; k < all->count; k++)
        all->nodes[k] = (struct impact_node){.service = all->nodes[k].service,
                                             .dependents = all->nodes[k].dependents};
}

/* Effects only increase, so each service is queued a bounded number of times, even if `wants` edges form a cycle. */
static void raise_effect(struct impact *all, struct impact_node *h, enum impact_effect effect,
                         const struct impact_node *through, const struct reverse_edge *by)
{
    if (effect <= h->effect)
        return;
    h->effect = effect;
    h->through = through;
    h->by = by;
    if (h->queued)
        return;
    h->queued = true;
    h->next = NULL;
    *(all->first ? &all->last->next : &all->first) = h;
    all->last = h;
}

static bool is_unavailable(const struct impact_node *h)
{
    return h->effect >= IMPACT_EFFECT_WAITS;
}

static enum impact_effect effect_of(const struct impact_node *used, const struct reverse_edge *use)
{
    static const enum impact_effect effects[] = {[ON_LOSS_IGNORE] = IMPACT_EFFECT_DEGRADES,
                                                 [ON_LOSS_WAIT] = IMPACT_EFFECT_WAITS,
                                                 [ON_LOSS_RESTART] = IMPACT_EFFECT_RESTARTS,
                                                 [ON_LOSS_STOP] = IMPACT_EFFECT_STOPS};

    if (use->optional || !is_unavailable(used))
        return IMPACT_EFFECT_DEGRADES;
    return use->dependent->needs_cold_start || use->dependent->service->job ? IMPACT_EFFECT_DOWN
                                                                            : effects[use->on_loss];
}

static void propagate_effects(struct impact *all)
{
    while (all->first) {
        struct impact_node *h = all->first;

        all->first = h->next;
        h->queued = false;
        for (const struct reverse_edge *use = h->dependents; use; use = use->next)
            raise_effect(all, use->dependent, effect_of(h, use), h, use);
    }
}

/* ---- results ---- */

static const char *explain_direct(const struct impact *all, const struct impact_node *h,
                                  struct arena *mem)
{
    if (h->effect == IMPACT_EFFECT_DOWN)
        return "no instance is serving";
    return arena_printf(mem, "it lacks %u of its %u instances", h->lost,
                        service_wanted(all->catalog, h->service));
}

static const char *explain_indirect(const struct impact_node *h, struct arena *mem)
{
    static const char *const consequences[] = {
        [IMPACT_EFFECT_DEGRADES] = "keeps running without it, but no instance can start",
        [IMPACT_EFFECT_RESTARTS] = "is restarted when that is back",
        [IMPACT_EFFECT_WAITS] = "is excluded from lookups until that is back",
        [IMPACT_EFFECT_STOPS] = "starts again when that is back",
        [IMPACT_EFFECT_DOWN] = "cannot start without it"};
    const char *verb = h->by->optional ? "wants" : "needs";
    struct bytes name = h->through->service->row.name;

    if (!is_unavailable(h->through))
        return arena_printf(mem, "it %s " BYTES_FMT ", which degrades", verb, BYTES_ARG(name));
    return arena_printf(mem, "it %s " BYTES_FMT ", and %s", verb, BYTES_ARG(name),
                        h->by->optional ? "keeps running without it" : consequences[h->effect]);
}

static int compare_severity(const void *a, const void *b)
{
    const struct impact_info *x = a, *y = b;

    if (x->effect != y->effect)
        return x->effect > y->effect ? -1 : 1;
    if (!x->through.len != !y->through.len)
        return x->through.len ? 1 : -1;
    return bytes_compare(x->service, y->service);
}

static struct impact_list build_impact_list(struct impact *all, struct arena *mem)
{
    struct impact_info *items = arena_array(mem, all->count + 1, sizeof(*items));
    uint32_t n = 0;

    propagate_effects(all);
    for (uint32_t k = 0; k < all->count; k++) {
        const struct impact_node *h = &all->nodes[k];

        if (h->effect > h->baseline)
            items[n++] = (struct impact_info){
                .service = h->service->row.name,
                .effect = h->effect,
                .through = h->through ? h->through->service->row.name : (struct bytes){0},
                .why =
                    bytes_str(h->through ? explain_indirect(h, mem) : explain_direct(all, h, mem)),
            };
    }
    qsort(items, n, sizeof(*items), compare_severity);
    return (struct impact_list){
        .services = items,
        .services_n = n < IMPACT_LIST_SERVICES_MAX_ITEMS ? n : IMPACT_LIST_SERVICES_MAX_ITEMS};
}

struct impact_list impact_of_service(struct impact *all, const struct service *lost,
                                     struct arena *mem)
{
    reset_effects(all);
    raise_effect(all, find_impact_node(all, lost), IMPACT_EFFECT_DOWN, NULL, NULL);
    return build_impact_list(all, mem);
}

/* Without a quorum no leases are renewed, so a `partition: quorum` service also stops on the surviving hosts. */
static bool loses_quorum(const struct catalog *c, const struct service *s,
                         const struct what_if *loss)
{
    const struct service_spec *spec = quorum_has_majority(loss->votes) ? NULL : service_spec(c, s);

    return spec && spec->partition == PARTITION_QUORUM && service_wanted(c, s);
}

static bool slot_runs(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;

    return i && instance_is_running(c, i);
}

/* Counts the wanted slots on currently live hosts, including the hosts assumed lost. With `running`, counts only
 * slots whose instance runs. */
static uint32_t count_placed(const struct catalog *c, const struct service *s, bool running)
{
    struct placement *p;
    uint32_t count = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    count += node_is_alive(c, &p->row.node) && service_wants_slot(c, s, &p->slot) &&
             (!running || slot_runs(c, p));
    return count;
}

/* A service without a host is already down, and its dependents cannot start. These effects are not caused by the
 * loss, so they are not reported. */
static void compute_baseline(struct impact *all)
{
    for (struct impact_node *h = all->nodes; h < all->nodes + all->count; h++) {
        h->needs_cold_start = !count_placed(all->catalog, h->service, /* running= */ true);
        if (h->dependents && !h->lost && !h->moving && !service_serving(all->catalog, h->service) &&
            !count_placed(all->catalog, h->service, /* running= */ false))
            raise_effect(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    propagate_effects(all);
    for (struct impact_node *h = all->nodes; h < all->nodes + all->count; h++)
        h->baseline = h->effect;
}

/* Revisits all affected services: a dependent that now needs a cold start may be affected more severely. */
static void repropagate_effects(struct impact *all)
{
    for (struct impact_node *h = all->nodes; h < all->nodes + all->count; h++) {
        for (const struct reverse_edge *use = h->effect ? h->dependents : NULL; use;
             use = use->next)
            raise_effect(all, use->dependent, effect_of(h, use), h, use);
    }
    propagate_effects(all);
}

struct impact_list impact_of_hosts(struct impact *all, const struct what_if *loss, bool transient,
                                   struct arena *mem)
{
    reset_effects(all);
    for (uint32_t k = 0; k < loss->count; k++) {
        struct impact_node *h = find_impact_node(all, loss->slots[k].service);

        h->lost += loss->slots[k].outcome != WHAT_IF_MOVES;
        h->moving += loss->slots[k].outcome == WHAT_IF_MOVES;
        h->running += slot_runs(all->catalog, catalog_placement(h->service, &loss->slots[k].slot));
    }
    compute_baseline(all);
    for (struct impact_node *h = all->nodes; h < all->nodes + all->count; h++) {
        uint32_t gone = h->lost + h->moving;
        bool all_gone =
            gone && gone >= count_placed(all->catalog, h->service, /* running= */ false);

        h->needs_cold_start =
            h->running >= count_placed(all->catalog, h->service, /* running= */ true);
        if ((all_gone && !h->moving) || loses_quorum(all->catalog, h->service, loss))
            raise_effect(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
        else if (h->lost && !service_every_host(h->service))
            raise_effect(all, h, IMPACT_EFFECT_DEGRADES, NULL, NULL);
    }
    repropagate_effects(all);
    for (struct impact_node *h = all->nodes; transient && h < all->nodes + all->count; h++) {
        h->baseline = h->effect;
        if (h->needs_cold_start && h->lost + h->moving)
            raise_effect(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    return build_impact_list(all, mem);
}
