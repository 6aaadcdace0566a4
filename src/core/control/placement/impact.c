#include "core/control/placement/impact.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/edges.h"

#include <stdlib.h>

struct use { /* a reverse edge, from a dependency to its dependent */
    struct use *next;
    struct hit *user;
    enum on_loss on_loss;
    bool optional;
};

struct hit { /* a service and its result in the current query */
    const struct service *service;
    struct use *uses;
    enum impact_effect effect;
    enum impact_effect lasting; /* only more severe effects are reported */
    const struct hit *through;  /* the dependency that causes the effect; NULL if direct */
    const struct use *by;
    uint32_t lost, moving; /* slots on lost hosts that cannot move, and that can */
    uint32_t running;      /* slots on lost hosts whose instance is running */
    bool starts_anew;      /* no running instance survives */
    bool queued;
    struct hit *next; /* in the queue */
};

struct impact {
    const struct catalog *catalog;
    struct hit *hits; /* sorted by id */
    uint32_t count;
    struct hit *first, *last; /* queue of services whose effect must be propagated */
};

static int by_id(const void *key, const void *element)
{
    const struct hit *h = element;

    return ulid_compare(key, &h->service->id);
}

static struct hit *hit_of(const struct impact *all, const struct service *s)
{
    return bsearch(&s->id, all->hits, all->count, sizeof(*all->hits), by_id);
}

static void add_uses(struct impact *all, struct hit *user, struct arena *mem)
{
    const struct service_spec *spec = service_spec(all->catalog, user->service);

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(all->catalog, user->service, spec, k);

        if (!e.to || e.held || !service_can_be_lost(all->catalog, e.to))
            continue;
        struct hit *to = hit_of(all, e.to);
        struct use *use = arena_alloc(mem, sizeof(*use));

        *use = (struct use){to->uses, user, e.on_loss, e.optional};
        to->uses = use;
    }
}

struct impact *impact_new(const struct catalog *c, struct arena *mem)
{
    struct impact *all = arena_alloc(mem, sizeof(*all));
    const struct service *s;

    all->catalog = c;
    all->hits = arena_array(mem, c->services.count + 1, sizeof(*all->hits));
    SERVICES_FOREACH(s, c)
    all->hits[all->count++].service = s;
    for (uint32_t k = 0; k < all->count; k++) {
        if (service_active(c, all->hits[k].service))
            add_uses(all, &all->hits[k], mem);
    }
    return all;
}

/* ---- propagation ---- */

static void forget(struct impact *all)
{
    for (uint32_t k = 0; k < all->count; k++)
        all->hits[k] = (struct hit){.service = all->hits[k].service, .uses = all->hits[k].uses};
}

/* Effects only increase, so each service is queued a bounded number of times, even if `wants` edges form a cycle. */
static void strike(struct impact *all, struct hit *h, enum impact_effect effect,
                   const struct hit *through, const struct use *by)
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

static bool serves_nobody(const struct hit *h)
{
    return h->effect >= IMPACT_EFFECT_WAITS;
}

static enum impact_effect effect_of(const struct hit *used, const struct use *use)
{
    static const enum impact_effect effects[] = {[ON_LOSS_IGNORE] = IMPACT_EFFECT_DEGRADES,
                                                 [ON_LOSS_WAIT] = IMPACT_EFFECT_WAITS,
                                                 [ON_LOSS_RESTART] = IMPACT_EFFECT_RESTARTS,
                                                 [ON_LOSS_STOP] = IMPACT_EFFECT_STOPS};

    if (use->optional || !serves_nobody(used))
        return IMPACT_EFFECT_DEGRADES;
    return use->user->starts_anew || use->user->service->job ? IMPACT_EFFECT_DOWN
                                                             : effects[use->on_loss];
}

static void spread(struct impact *all)
{
    while (all->first) {
        struct hit *h = all->first;

        all->first = h->next;
        h->queued = false;
        for (const struct use *use = h->uses; use; use = use->next)
            strike(all, use->user, effect_of(h, use), h, use);
    }
}

/* ---- results ---- */

static const char *why_directly(const struct impact *all, const struct hit *h, struct arena *mem)
{
    if (h->effect == IMPACT_EFFECT_DOWN)
        return "no instance is serving";
    return arena_printf(mem, "it lacks %u of its %u instances", h->lost,
                        service_wanted(all->catalog, h->service));
}

static const char *why_through(const struct hit *h, struct arena *mem)
{
    static const char *const follows[] = {
        [IMPACT_EFFECT_DEGRADES] = "keeps running without it, but no instance can start",
        [IMPACT_EFFECT_RESTARTS] = "is restarted when that is back",
        [IMPACT_EFFECT_WAITS] = "is excluded from lookups until that is back",
        [IMPACT_EFFECT_STOPS] = "starts again when that is back",
        [IMPACT_EFFECT_DOWN] = "cannot start without it"};
    const char *verb = h->by->optional ? "wants" : "needs";
    struct bytes name = h->through->service->row.name;

    if (!serves_nobody(h->through))
        return arena_printf(mem, "it %s " BYTES_FMT ", which degrades", verb, BYTES_ARG(name));
    return arena_printf(mem, "it %s " BYTES_FMT ", and %s", verb, BYTES_ARG(name),
                        h->by->optional ? "keeps running without it" : follows[h->effect]);
}

static int gravest_first(const void *a, const void *b)
{
    const struct impact_info *x = a, *y = b;

    if (x->effect != y->effect)
        return x->effect > y->effect ? -1 : 1;
    if (!x->through.len != !y->through.len)
        return x->through.len ? 1 : -1;
    return bytes_compare(x->service, y->service);
}

static struct impact_list answer(struct impact *all, struct arena *mem)
{
    struct impact_info *items = arena_array(mem, all->count + 1, sizeof(*items));
    uint32_t n = 0;

    spread(all);
    for (uint32_t k = 0; k < all->count; k++) {
        const struct hit *h = &all->hits[k];

        if (h->effect > h->lasting)
            items[n++] = (struct impact_info){
                .service = h->service->row.name,
                .effect = h->effect,
                .through = h->through ? h->through->service->row.name : (struct bytes){0},
                .why = bytes_str(h->through ? why_through(h, mem) : why_directly(all, h, mem)),
            };
    }
    qsort(items, n, sizeof(*items), gravest_first);
    return (struct impact_list){
        .services = items,
        .services_n = n < IMPACT_LIST_SERVICES_MAX_ITEMS ? n : IMPACT_LIST_SERVICES_MAX_ITEMS};
}

struct impact_list impact_of_service(struct impact *all, const struct service *lost,
                                     struct arena *mem)
{
    forget(all);
    strike(all, hit_of(all, lost), IMPACT_EFFECT_DOWN, NULL, NULL);
    return answer(all, mem);
}

/* Without a quorum no leases are renewed, so a `partition: quorum` service also stops on the surviving hosts. */
static bool lacks_votes(const struct catalog *c, const struct service *s,
                        const struct what_if *loss)
{
    const struct service_spec *spec = quorum_lives(loss->votes) ? NULL : service_spec(c, s);

    return spec && spec->partition == PARTITION_QUORUM && service_wanted(c, s);
}

static bool slot_runs(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = p ? catalog_placed(c, p) : NULL;

    return i && instance_runs(c, i);
}

/* Counts the wanted slots on currently live hosts, including the hosts assumed lost. With `running`, counts only
 * slots whose instance runs. */
static uint32_t count_placed(const struct catalog *c, const struct service *s, bool running)
{
    struct placement *p;
    uint32_t count = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    count += node_lives(c, &p->row.node) && service_wants_slot(c, s, &p->slot) &&
             (!running || slot_runs(c, p));
    return count;
}

/* A service without a host is already down, and its dependents cannot start. These effects are not caused by the
 * loss, so they are not reported. */
static void begin_as_it_is(struct impact *all)
{
    for (struct hit *h = all->hits; h < all->hits + all->count; h++) {
        h->starts_anew = !count_placed(all->catalog, h->service, /* running= */ true);
        if (h->uses && !h->lost && !h->moving && !service_serving(all->catalog, h->service) &&
            !count_placed(all->catalog, h->service, /* running= */ false))
            strike(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    spread(all);
    for (struct hit *h = all->hits; h < all->hits + all->count; h++)
        h->lasting = h->effect;
}

/* Revisits all affected services: a dependent that now needs a cold start may be affected more severely. */
static void spread_again(struct impact *all)
{
    for (struct hit *h = all->hits; h < all->hits + all->count; h++) {
        for (const struct use *use = h->effect ? h->uses : NULL; use; use = use->next)
            strike(all, use->user, effect_of(h, use), h, use);
    }
    spread(all);
}

struct impact_list impact_of_hosts(struct impact *all, const struct what_if *loss, bool meanwhile,
                                   struct arena *mem)
{
    forget(all);
    for (uint32_t k = 0; k < loss->count; k++) {
        struct hit *h = hit_of(all, loss->slots[k].service);

        h->lost += loss->slots[k].end != WHAT_IF_MOVES;
        h->moving += loss->slots[k].end == WHAT_IF_MOVES;
        h->running += slot_runs(all->catalog, catalog_placement(h->service, &loss->slots[k].slot));
    }
    begin_as_it_is(all);
    for (struct hit *h = all->hits; h < all->hits + all->count; h++) {
        uint32_t gone = h->lost + h->moving;
        bool all_gone =
            gone && gone >= count_placed(all->catalog, h->service, /* running= */ false);

        h->starts_anew = h->running >= count_placed(all->catalog, h->service, /* running= */ true);
        if ((all_gone && !h->moving) || lacks_votes(all->catalog, h->service, loss))
            strike(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
        else if (h->lost && !service_every_host(h->service))
            strike(all, h, IMPACT_EFFECT_DEGRADES, NULL, NULL);
    }
    spread_again(all);
    for (struct hit *h = all->hits; meanwhile && h < all->hits + all->count; h++) {
        h->lasting = h->effect;
        if (h->starts_anew && h->lost + h->moving)
            strike(all, h, IMPACT_EFFECT_DOWN, NULL, NULL);
    }
    return answer(all, mem);
}
