#include "core/control/placement/placement_history.h"

#include <string.h>

static void add_starts(struct ranked_host *h, uint32_t starts, uint32_t bad)
{
    if (!h)
        return;
    h->starts += starts;
    h->bad_starts += bad;
}

static void count_instance(struct ranking *t, const struct instance *i)
{
    struct arena mem = {0};
    uint32_t restarts = instance_decode(i, &mem)->restarts;
    bool is_bad = i->state == INSTANCE_STATE_UNHEALTHY || i->state == INSTANCE_STATE_FAILED ||
                  i->state == INSTANCE_STATE_REFUSED;

    arena_deinit(&mem);
    if (restarts > HISTORY_STARTS_MAX)
        restarts = HISTORY_STARTS_MAX;
    add_starts(ranking_find_host(t, instance_node(i)), 1 + restarts, restarts + is_bad);
}

void placement_history_count(struct ranking *t, const struct service *s)
{
    struct placement *p;
    const struct instance *i;

    t->starts = 0;
    t->uses_history = true;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        for (uint32_t k = 0; k < p->row.host_history_n; k++)
            add_starts(ranking_find_host(t, &p->row.host_history[k].node),
                       p->row.host_history[k].starts, p->row.host_history[k].bad_starts);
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
    return !(i && i->abandoned) && !node_is_alive(c, &previous->row.node);
}

uint32_t placement_history_next(const struct catalog *c, const struct placement *previous,
                                const struct ulid *node,
                                struct slot_host_history ret[PLACEMENT_ROW_HOST_HISTORY_MAX_ITEMS])
{
    uint32_t n = previous ? previous->row.host_history_n : 0, k = 0;

    if (n)
        memcpy(ret, previous->row.host_history, n * sizeof(*ret));
    if (!previous || ulid_is_zero(&previous->row.node) || ulid_equal(&previous->row.node, node))
        return n;
    while (k < n && !ulid_equal(&ret[k].node, &previous->row.node))
        k++;
    if (k == PLACEMENT_ROW_HOST_HISTORY_MAX_ITEMS) { /* evict the oldest entry */
        memmove(ret, ret + 1, --k * sizeof(*ret));
        n--;
    }
    if (k == n)
        ret[n++] = (struct slot_host_history){.node = previous->row.node};
    if (ret[k].starts >= HISTORY_STARTS_MAX) {
        ret[k].starts /= 2;
        ret[k].bad_starts /= 2;
    }
    ret[k].starts++;
    ret[k].bad_starts += was_bad_start(c, previous);
    return n;
}

uint32_t placement_history_explain(const struct service_spec *spec, const struct ranking *ranking,
                                   const struct ranked_host *h, struct arena *mem,
                                   struct bytes *ret)
{
    if (spec->strategy == STRATEGY_CHEAP && h->price == INT64_MAX)
        *ret = bytes_str("no eligible host has a cost: set one with `kithd --tag cost=1`");
    else if (spec->strategy == STRATEGY_CHEAP)
        *ret = bytes_str(arena_printf(mem, "it costs %lld.%06lld, and no eligible host costs less",
                                      (long long)(h->price / 1000000),
                                      (long long)(h->price % 1000000)));
    else if (spec->strategy == STRATEGY_ADAPTIVE && ranking->starts < HISTORY_STARTS_MIN)
        *ret = bytes_str(arena_printf(mem,
                                      "too little history, %u starts of %u: placed as with spread",
                                      ranking->starts, HISTORY_STARTS_MIN));
    else if (spec->strategy == STRATEGY_ADAPTIVE)
        *ret =
            bytes_str(arena_printf(mem, "%u of %u starts there failed", h->bad_starts, h->starts));
    return spec->strategy == STRATEGY_CHEAP || spec->strategy == STRATEGY_ADAPTIVE;
}
