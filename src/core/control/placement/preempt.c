#include "core/control/placement/preempt.h"

#include "core/control/common/context.h"
#include "core/control/placement/hold.h"
#include "core/control/services/affinity.h"

#include <stdlib.h>

static uint64_t lacks(uint64_t most, uint64_t used, uint64_t want)
{
    return most && used + want > most ? used + want - most : 0;
}

struct resources preempt_lack(const struct resources *most, const struct resources *used,
                              const struct resources *want)
{
    return (struct resources){
        .cpu_millis = lacks(most->cpu_millis, used->cpu_millis, want->cpu_millis),
        .memory_bytes = lacks(most->memory_bytes, used->memory_bytes, want->memory_bytes),
        .disk_bytes = lacks(most->disk_bytes, used->disk_bytes, want->disk_bytes),
    };
}

static bool frees(const struct resources *uses, const struct resources *lack)
{
    return uses->cpu_millis >= lack->cpu_millis && uses->memory_bytes >= lack->memory_bytes &&
           uses->disk_bytes >= lack->disk_bytes;
}

/* Preemption order: lowest priority first, then stateless, then youngest. */
static int by_worth(const void *a, const void *b)
{
    const struct displaceable *x = a, *y = b;

    if (x->priority != y->priority)
        return x->priority < y->priority ? -1 : 1;
    return x->stays != y->stays ? x->stays - y->stays : ulid_compare(&y->id, &x->id);
}

static void add(struct resources *sum, const struct resources *one, bool more)
{
    sum->cpu_millis += more ? one->cpu_millis : -one->cpu_millis;
    sum->memory_bytes += more ? one->memory_bytes : -one->memory_bytes;
    sum->disk_bytes += more ? one->disk_bytes : -one->disk_bytes;
}

static bool helps(const struct resources *uses, const struct resources *lack)
{
    return (lack->cpu_millis && uses->cpu_millis) || (lack->memory_bytes && uses->memory_bytes) ||
           (lack->disk_bytes && uses->disk_bytes);
}

uint32_t preempt_choose(struct displaceable *all, uint32_t n, const struct resources *lack)
{
    struct resources freed = {0};
    uint32_t chosen = 0;

    if (n)
        qsort(all, n, sizeof(*all), by_worth);
    for (uint32_t k = 0; k < n && !frees(&freed, lack); k++) {
        all[k].chosen = helps(&all[k].uses, lack);
        if (all[k].chosen)
            add(&freed, &all[k].uses, /* more= */ true);
    }
    if (!frees(&freed, lack))
        return 0;
    for (uint32_t k = n; k-- > 0;) { /* spare unneeded victims, most important first */
        if (!all[k].chosen)
            continue;
        add(&freed, &all[k].uses, /* more= */ false);
        all[k].chosen = !frees(&freed, lack);
        if (all[k].chosen)
            add(&freed, &all[k].uses, /* more= */ true);
        chosen += all[k].chosen;
    }
    return chosen <= PREEMPT_MOST ? chosen : 0;
}

/* ---- choosing the host ---- */

/* An instance that is placed on host number `host` of the tally. */
struct placed {
    size_t host;
    struct displaceable one;
};

static int by_host(const void *a, const void *b)
{
    const struct placed *x = a, *y = b;

    if (x->host != y->host)
        return x->host < y->host ? -1 : 1;
    return ulid_compare(&x->one.id, &y->one.id);
}

static size_t host_number(const struct tally *tally, const struct ulid *node)
{
    size_t k = 0;

    while (k < tally->count && !ulid_equal(&tally->hosts[k].node, node))
        k++;
    return k;
}

/* Lists the instances with a lower priority than `own`, sorted by host. Omits jobs and services that `own` must run
 * with. */
static struct placed *list_lower(const struct catalog *c, const struct tally *tally,
                                 const struct service_spec *own, uint32_t *ret_n, struct arena *mem)
{
    uint32_t priority = own->priority;
    struct affinity_group group;
    struct placed *all;
    struct service *s;
    struct placement *p;
    uint32_t n = 0;

    SERVICES_FOREACH(s, c)
    {
        if (service_active(c, s) && !s->job && service_spec(c, s)->priority < priority)
            TREE_FOREACH_FROM(p, placement_tree, service_placements(s)) n++;
    }
    all = arena_array(mem, n, sizeof(*all));
    affinity_group(&(struct affinity_view){.catalog = c}, own, &group);
    *ret_n = 0;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec =
            service_active(c, s) && !s->job ? service_spec(c, s) : NULL;

        if (!spec || spec->priority >= priority || affinity_group_has(c, &group, s->row.name))
            continue;
        TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
        {
            size_t host = host_number(tally, &p->row.node);

            if (host < tally->count && service_wants_slot(c, s, &p->slot))
                all[(*ret_n)++] = (struct placed){host,
                                                  {.id = p->row.instance,
                                                   .priority = spec->priority,
                                                   .stays = hold_ties(spec),
                                                   .uses = spec->resources}};
        }
    }
    if (*ret_n)
        qsort(all, *ret_n, sizeof(*all), by_host);
    return all;
}

/* Whether a slot of the service is placed but has not started, possibly after preempting others. */
static bool is_busy(const struct catalog *c, const struct service *s)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        const struct instance *i = ulid_is_zero(&p->row.node) ? NULL : catalog_placed(c, p);

        if (!ulid_is_zero(&p->row.node) && node_lives(c, &p->row.node) &&
            (!i || i->state == INSTANCE_STATE_PENDING))
            return true;
    }
    return false;
}

/* Whether the host would be eligible without the chosen victims. */
static bool would_fit(struct place *place, const struct context *c, const struct turn *t,
                      const struct vacancy *v, const struct tally_host *h,
                      const struct displaceable *all, uint32_t n)
{
    struct tally_host without = *h;
    struct ulid holder;
    bool bound =
        hold_binds(&c->catalog, &place->lost, t, v->service, v->former, &holder, &place->at_us);

    for (uint32_t k = 0; k < n; k++) {
        if (all[k].chosen)
            add(&without.used, &all[k].uses, /* more= */ false);
    }
    return choice_of(place, c, t, v, &without, bound ? &holder : NULL) == CHOICE_FITS;
}

/* Ranks a set of victims by its most important member, then by its size. */
static uint64_t cost_of(const struct displaceable *all, uint32_t n, uint32_t chosen)
{
    uint64_t most = 0;

    for (uint32_t k = 0; k < n; k++) {
        uint64_t one = 2 * (uint64_t)all[k].priority + all[k].stays;

        if (all[k].chosen && one > most)
            most = one;
    }
    return most * (PREEMPT_MOST + 1) + chosen;
}

const struct tally_host *preempt_best(struct place *place, const struct context *c,
                                      const struct turn *t, const struct vacancy *v,
                                      const struct tally *tally, uint32_t *ret_n)
{
    const struct service_spec *spec = service_spec(&c->catalog, v->service);
    const struct tally_host *best = NULL;
    uint64_t least = UINT64_MAX;
    uint32_t n;

    if (!spec->priority || is_busy(&c->catalog, v->service))
        return NULL;
    struct arena mem = {0}; /* not the tally's arena, which lives as long as the slot waits */
    struct placed *all = list_lower(&c->catalog, tally, spec, &n, &mem);
    struct displaceable *here = arena_array(&mem, n, sizeof(*here));

    for (uint32_t k = 0; k < n;) {
        const struct tally_host *h = &tally->hosts[all[k].host];
        struct resources lack = preempt_lack(&h->most, &h->used, &spec->resources);
        uint32_t count = 0;

        for (size_t host = all[k].host; k < n && all[k].host == host; k++)
            here[count++] = all[k].one;
        uint32_t chosen = preempt_choose(here, count, &lack);
        uint64_t cost = chosen ? cost_of(here, count, chosen) : UINT64_MAX;

        if (cost >= least || !would_fit(place, c, t, v, h, here, count))
            continue;
        best = h;
        least = cost;
        *ret_n = chosen;
    }
    arena_deinit(&mem);
    return best;
}
