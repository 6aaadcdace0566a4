#include "core/control/placement/placement_history.h"

#include <string.h>

static void add(struct tally_host *h, uint32_t starts, uint32_t bad)
{
    if (!h)
        return;
    h->starts += starts;
    h->bad += bad;
}

static void count_instance(struct tally *t, const struct instance *i)
{
    struct arena mem = {0};
    uint32_t restarts = instance_says(i, &mem)->restarts;
    bool is_bad = i->state == INSTANCE_STATE_UNHEALTHY || i->state == INSTANCE_STATE_FAILED ||
                  i->state == INSTANCE_STATE_REFUSED;

    arena_deinit(&mem);
    if (restarts > FARED_MOST)
        restarts = FARED_MOST;
    add(tally_find(t, instance_node(i)), 1 + restarts, restarts + is_bad);
}

void fared_count(struct tally *t, const struct service *s)
{
    struct placement *p;
    const struct instance *i;

    t->starts = 0;
    t->learns = true;
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        for (uint32_t k = 0; k < p->row.fared_n; k++)
            add(tally_find(t, &p->row.fared[k].node), p->row.fared[k].starts, p->row.fared[k].bad);
    }
    INSTANCES_FOREACH (i, service_instances(s))
        count_instance(t, i);
    for (size_t k = 0; k < t->count; k++)
        t->starts += t->hosts[k].starts;
    for (size_t k = 0; k < t->count && t->starts >= FARED_LEAST; k++)
        t->hosts[k].badly = t->hosts[k].starts ? 4 * t->hosts[k].bad / t->hosts[k].starts : 0;
}

/* Whether the previous instance was refused, failed, or was lost with its host. */
static bool went_badly(const struct catalog *c, const struct placement *former)
{
    const struct instance *i = catalog_placed(c, former);

    if (i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED))
        return true;
    return !(i && i->given_up) && !node_lives(c, &former->row.node);
}

uint32_t fared_next(const struct catalog *c, const struct placement *former,
                    const struct ulid *node, struct fared ret[PLACEMENT_ROW_FARED_MAX_ITEMS])
{
    uint32_t n = former ? former->row.fared_n : 0, k = 0;

    if (n)
        memcpy(ret, former->row.fared, n * sizeof(*ret));
    if (!former || ulid_is_zero(&former->row.node) || ulid_equal(&former->row.node, node))
        return n;
    while (k < n && !ulid_equal(&ret[k].node, &former->row.node))
        k++;
    if (k == PLACEMENT_ROW_FARED_MAX_ITEMS) { /* evict the oldest entry */
        memmove(ret, ret + 1, --k * sizeof(*ret));
        n--;
    }
    if (k == n)
        ret[n++] = (struct fared){.node = former->row.node};
    if (ret[k].starts >= FARED_MOST) {
        ret[k].starts /= 2;
        ret[k].bad /= 2;
    }
    ret[k].starts++;
    ret[k].bad += went_badly(c, former);
    return n;
}

uint32_t fared_explain(const struct service_spec *spec, const struct tally *tally,
                       const struct tally_host *h, struct arena *mem, struct bytes *ret)
{
    if (spec->strategy == STRATEGY_CHEAP && h->price == INT64_MAX)
        *ret = bytes_str("no eligible host has a cost: set one with `kithd --tag cost=1`");
    else if (spec->strategy == STRATEGY_CHEAP)
        *ret = bytes_str(arena_printf(mem, "it costs %lld.%06lld, and no eligible host costs less",
                                      (long long)(h->price / 1000000),
                                      (long long)(h->price % 1000000)));
    else if (spec->strategy == STRATEGY_ADAPTIVE && tally->starts < FARED_LEAST)
        *ret = bytes_str(arena_printf(mem,
                                      "too little history, %u starts of %u: placed as with spread",
                                      tally->starts, FARED_LEAST));
    else if (spec->strategy == STRATEGY_ADAPTIVE)
        *ret = bytes_str(arena_printf(mem, "%u of %u starts there failed", h->bad, h->starts));
    return spec->strategy == STRATEGY_CHEAP || spec->strategy == STRATEGY_ADAPTIVE;
}
