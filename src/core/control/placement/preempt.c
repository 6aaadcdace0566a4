#include "core/control/placement/preempt.h"

#include "core/control/common/context.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"

#include <stdlib.h>

static uint64_t compute_shortfall(uint64_t limit, uint64_t used, uint64_t want)
{
    return limit && used + want > limit ? used + want - limit : 0;
}

struct resources preempt_shortfall(const struct resources *limit, const struct resources *used,
                                   const struct resources *want)
{
    return (struct resources){
        .cpu_millis = compute_shortfall(limit->cpu_millis, used->cpu_millis, want->cpu_millis),
        .memory_bytes =
            compute_shortfall(limit->memory_bytes, used->memory_bytes, want->memory_bytes),
        .disk_bytes = compute_shortfall(limit->disk_bytes, used->disk_bytes, want->disk_bytes),
    };
}

static bool covers_shortfall(const struct resources *uses, const struct resources *shortfall)
{
    return uses->cpu_millis >= shortfall->cpu_millis &&
           uses->memory_bytes >= shortfall->memory_bytes &&
           uses->disk_bytes >= shortfall->disk_bytes;
}

/* Preemption order: lowest priority first, then stateless, then youngest. */
static int compare_victims(const void *a, const void *b)
{
    const struct preempt_candidate *x = a, *y = b;

    if (x->priority != y->priority)
        return x->priority < y->priority ? -1 : 1;
    return x->stateful != y->stateful ? x->stateful - y->stateful : ulid_compare(&y->id, &x->id);
}

static void adjust_resources(struct resources *sum, const struct resources *one, bool add)
{
    sum->cpu_millis += add ? one->cpu_millis : -one->cpu_millis;
    sum->memory_bytes += add ? one->memory_bytes : -one->memory_bytes;
    sum->disk_bytes += add ? one->disk_bytes : -one->disk_bytes;
}

static bool reduces_shortfall(const struct resources *uses, const struct resources *shortfall)
{
    return (shortfall->cpu_millis && uses->cpu_millis) ||
           (shortfall->memory_bytes && uses->memory_bytes) ||
           (shortfall->disk_bytes && uses->disk_bytes);
}

uint32_t preempt_choose(struct preempt_candidate *all, uint32_t n,
                        const struct resources *shortfall)
{
    struct resources freed = {0};
    uint32_t chosen = 0;

    if (n)
        qsort(all, n, sizeof(*all), compare_victims);
    for (uint32_t k = 0; k < n && !covers_shortfall(&freed, shortfall); k++) {
        all[k].chosen = reduces_shortfall(&all[k].uses, shortfall);
        if (all[k].chosen)
            adjust_resources(&freed, &all[k].uses, /* add= */ true);
    }
    if (!covers_shortfall(&freed, shortfall))
        return 0;
    for (uint32_t k = n; k-- > 0;) { /* spare unneeded victims, most important first */
        if (!all[k].chosen)
            continue;
        adjust_resources(&freed, &all[k].uses, /* add= */ false);
        all[k].chosen = !covers_shortfall(&freed, shortfall);
        if (all[k].chosen)
            adjust_resources(&freed, &all[k].uses, /* add= */ true);
        chosen += all[k].chosen;
    }
    return chosen <= PREEMPT_VICTIMS_MAX ? chosen : 0;
}

/* ---- choosing the host ---- */

/* A candidate and the index of the host that it is placed on. */
struct placed_candidate {
    size_t host;
    struct preempt_candidate candidate;
};

static int compare_by_host(const void *a, const void *b)
{
    const struct placed_candidate *x = a, *y = b;

    if (x->host != y->host)
        return x->host < y->host ? -1 : 1;
    return ulid_compare(&x->candidate.id, &y->candidate.id);
}

static size_t find_host_index(const struct ranking *ranking, const struct ulid *node)
{
    size_t k = 0;

    while (k < ranking->count && !ulid_equal(&ranking->hosts[k].node, node))
        k++;
    return k;
}

/* Lists the instances with a lower priority than `own`, sorted by host. Omits jobs and services that `own` must run
 * with. */
static struct placed_candidate *list_candidates(const struct catalog *c,
                                                const struct ranking *ranking,
                                                const struct service_spec *own, uint32_t *ret_n,
                                                struct arena *mem)
{
    uint32_t priority = own->priority;
    struct affinity_group group;
    struct placed_candidate *all;
    struct service *s;
    struct placement *p;
    uint32_t n = 0;

    SERVICES_FOREACH(s, c)
    {
        if (service_is_active(c, s) && !s->is_job && startable_spec(c, s)->priority < priority)
            TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s)) n++;
    }
    all = arena_array(mem, n, sizeof(*all));
    affinity_collect_group(&(struct affinity_view){.catalog = c}, own, &group);
    *ret_n = 0;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec =
            service_is_active(c, s) && !s->is_job ? startable_spec(c, s) : NULL;

        if (!spec || spec->priority >= priority || affinity_group_has(c, &group, s->row.name))
            continue;
        TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
        {
            size_t host = find_host_index(ranking, &p->row.node);

            if (host < ranking->count && service_wants_slot(c, s, &p->slot))
                all[(*ret_n)++] = (struct placed_candidate){host,
                                                            {.id = p->row.instance,
                                                             .priority = spec->priority,
                                                             .stateful = spec_is_stateful(spec),
                                                             .uses = spec->resources}};
        }
    }
    if (*ret_n)
        qsort(all, *ret_n, sizeof(*all), compare_by_host);
    return all;
}

/* Whether a slot of the service is placed but has not started, possibly after preempting others. */
static bool has_pending_slot(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i =
            ulid_is_zero(&p->row.node) ? NULL : catalog_placed_instance(c, p);

        if (!ulid_is_zero(&p->row.node) && node_is_alive(c, &p->row.node) &&
            (!i || i->state == INSTANCE_STATE_PENDING))
            return true;
    }
    return false;
}

static struct ranked_host remove_victims(const struct ranked_host *h,
                                         const struct preempt_candidate *all, uint32_t n)
{
    struct ranked_host without = *h;

    for (uint32_t k = 0; k < n; k++) {
        if (all[k].chosen)
            adjust_resources(&without.used, &all[k].uses, /* add= */ false);
    }
    return without;
}

/* Whether the host would be eligible without the chosen victims. */
static bool would_fit(struct scheduler *scheduler, const struct context *c, const struct turn *t,
                      const struct slot_eval *v, const struct ranked_host *h,
                      const struct preempt_candidate *all, uint32_t n)
{
    struct ranked_host without = remove_victims(h, all, n);
    struct ulid data_host;
    bool bound = slot_data_find_bound_host(&c->catalog, &scheduler->lost_hosts, t, v->service,
                                           v->previous, &data_host, &scheduler->recheck_us);

    return host_select_evaluate(scheduler, c, t, v, &without, bound ? &data_host : NULL) ==
           HOST_ELIGIBLE;
}

/* Ranks a set of victims by its most important member, then by its size. */
static uint64_t cost_of(const struct preempt_candidate *all, uint32_t n, uint32_t chosen)
{
    uint64_t highest = 0;

    for (uint32_t k = 0; k < n; k++) {
        uint64_t one = 2 * (uint64_t)all[k].priority + all[k].stateful;

        if (all[k].chosen && one > highest)
            highest = one;
    }
    return highest * (PREEMPT_VICTIMS_MAX + 1) + chosen;
}

const struct ranked_host *preempt_find_host(struct scheduler *scheduler, const struct context *c,
                                            const struct turn *t, const struct slot_eval *v,
                                            const struct ranking *ranking, uint32_t *ret_n)
{
    const struct service_spec *spec = startable_spec(&c->catalog, v->service);
    const struct ranked_host *best = NULL;
    uint64_t min_cost = UINT64_MAX;
    uint32_t n;

    if (!spec->priority || has_pending_slot(&c->catalog, v->service))
        return NULL;
    /* A temporary arena: the scheduler's own lives as long as the slot waits. */
    struct arena mem = {0};
    struct placed_candidate *all = list_candidates(&c->catalog, ranking, spec, &n, &mem);
    struct preempt_candidate *here = arena_array(&mem, n, sizeof(*here));

    for (uint32_t k = 0; k < n;) {
        const struct ranked_host *h = &ranking->hosts[all[k].host];
        struct resources shortfall = preempt_shortfall(&h->allocatable, &h->used, &spec->resources);
        uint32_t count = 0;

        for (size_t host = all[k].host; k < n && all[k].host == host; k++)
            here[count++] = all[k].candidate;
        uint32_t chosen = preempt_choose(here, count, &shortfall);
        uint64_t cost = chosen ? cost_of(here, count, chosen) : UINT64_MAX;

        if (cost >= min_cost || !would_fit(scheduler, c, t, v, h, here, count))
            continue;
        best = h;
        min_cost = cost;
        *ret_n = chosen;
    }
    arena_deinit(&mem);
    return best;
}

bool preempt_can_fit(const struct catalog *c, struct ranking *ranking, const struct service *s,
                     const struct ulid *node)
{
    const struct service_spec *spec = startable_spec(c, s);
    uint32_t n, count = 0;

    ranking_select_service(ranking, c, s);
    const struct ranked_host *h = ranking_find_host(ranking, node);

    if (!h || !node_is_alive(c, node))
        return false;
    const struct placed_candidate *all = list_candidates(c, ranking, spec, &n, ranking->mem);
    struct preempt_candidate *here = arena_array(ranking->mem, n, sizeof(*here));
    struct resources shortfall = preempt_shortfall(&h->allocatable, &h->used, &spec->resources);

    for (uint32_t k = 0; k < n; k++) {
        if (&ranking->hosts[all[k].host] == h)
            here[count++] = all[k].candidate;
    }
    struct ranked_host freed =
        preempt_choose(here, count, &shortfall) ? remove_victims(h, here, count) : *h;

    return ranking_host_fits(&freed, spec);
}
