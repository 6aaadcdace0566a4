#include "core/control/placement/placement_history.h"

#include <string.h>

static void add_starts(struct tally_host *h, uint32_t starts, uint32_t bad)
{
    if (!h)
        return;
    h->starts += starts;
    h->bad_starts += bad;
}

static void count_instance(struct tally *t, const struct instance *i)
{
    struct arena mem = {0};
    uint32_t restarts = instance_decode(i, &mem)->restarts;
    bool is_bad = i->state == INSTANCE_STATE_UNHEALTHY || i->state == INSTANCE_STATE_FAILED ||
                  i->state == INSTANCE_STATE_REFUSED;

    arena_deinit(&mem);
    if (restarts > HISTORY_STARTS_MAX)
        restarts = HISTORY_STARTS_MAX;
    add_starts(tally_find(t, instance_node(i)), 1 + restarts, restarts + is_bad);
}

void placement_history_count(struct tally *t, const struct service *s)
{
    struct placement *p;
    const struct instance *i;

    t->starts = 0;
    t->uses_history = true;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        for (uint32_t k = 0; k < p->row.fared_n; k++)
            add_starts(tally_find(t, &p->row.fared[k].node), p->row.fared[k].starts,
                       p->row.fared[k].bad);
    }
    INSTANCES_FOREACH (i, service_instances(s))
        count_instance(t, i);
    for (size_t k = 0; k < t->count; k++)
        t->starts += t->hosts[k].starts;
    for (size_t k = 0; k < t->count && t->starts >= HISTORY_STARTS_MIN; k++)
        t->hosts[k].bad_quarters =
            t->hosts[k].starts ? 4 * t->hosts[k].bad_starts / t->hosts[k].starts : 0;
}

/* Whether the previous instance was refused, failed, or was lost with its host. */
static bool was_bad_start(const struct catalog *c, const struct placement *previous)
{
    const struct instance *i = catalog_placed_instance(c, previous);

    if (i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED))
        return true;
    return !(i && i->given_up) && !node_is_alive(c, &previous->row.node);
}

uint32_t placement_history_next(const struct catalog *c, const struct placement *previous,
                                const struct ulid *node,
                                struct fared ret[PLACEMENT_ROW_FARED_MAX_ITEMS])
{
    uint32_t n = previous ? previous->row.fared_n : 0, k = 0;

    if (n)
        memcpy(ret, previous->row.fared, n * sizeof(*ret));
    if (!previous || ulid_is_zero(&previous->row.node) || ulid_equal(&previous->row.node, node))
        return n;
    while (k < n && !ulid_equal(&ret[k].node, &previous->row.node))
        k++;
    if (k == PLACEMENT_ROW_FARED_MAX_ITEMS) { /* evict the oldest entry */
        memmove(ret, ret + 1, --k * sizeof(*ret));
        n--;
    }
    if (k == n)
        ret[n++] = (struct fared){.node = previous->row.node};
    if (ret[k].starts >= HISTORY_STARTS_MAX) {
        ret[k].starts /= 2;
        ret[k].bad /= 2;
    }
    ret[k].starts++;
    ret[k].bad += was_bad_start(c, previous);
    return n;
}

uint32_t placement_history_explain(const struct service_spec *spec, const struct tally *tally,
                                   const struct tally_host *h, struct arena *mem, struct bytes *ret)
{
    if (spec->strategy == STRATEGY_CHEAP && h->price == INT64_MAX)
        *ret = bytes_str("no eligible host has a cost: set one with `kithd --tag cost=1`");
    else if (spec->strategy == STRATEGY_CHEAP)
        *ret = bytes_str(arena_printf(mem, "it costs %lld.%06lld, and no eligible host costs less",
                                      (long long)(h->price / 1000000),
                                      (long long)(h->price % 1000000)));
    else if (spec->strategy == STRATEGY_ADAPTIVE && tally->starts < HISTORY_STARTS_MIN)
        *ret = bytes_str(arena_printf(mem,
                                      "too little history, %u starts of %u: placed as with spread",
                                      tally->starts, HISTORY_STARTS_MIN));
    else if (spec->strategy == STRATEGY_ADAPTIVE)
        *ret =
            bytes_str(arena_printf(mem, "%u of %u starts there failed", h->bad_starts, h->starts));
    return spec->strategy == STRATEGY_CHEAP || spec->strategy == STRATEGY_ADAPTIVE;
}
