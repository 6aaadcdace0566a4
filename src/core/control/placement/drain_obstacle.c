#include "core/control/placement/drain_obstacle.h"

#include "core/control/placement/host_select.h"
#include "core/control/services/bus.h"

/* In the order in which they are checked. The host that comes furthest gives the reason. */
enum obstacle { NO_HOST, LACKS_TAGS, RUNS_ANOTHER, LACKS_CAPACITY, NO_OBSTACLE };

static enum obstacle assess_target(const struct ranked_host *h, const struct service_spec *spec)
{
    if (h->fails_constraints)
        return LACKS_TAGS;
    if (h->service_count && spec_is_one_per_host(spec))
        return RUNS_ANOTHER;
    return ranking_host_fits(h, spec) ? NO_OBSTACLE : LACKS_CAPACITY;
}

const char *drain_obstacle_find(const struct context *c, const struct service *s,
                                const struct placement *p, struct ranking *ranking)
{
    static const char *const reasons[] = {
        [NO_HOST] = "all other hosts are down or drained",
        [LACKS_TAGS] = "no other host has the tags and the CPU architecture that it requires",
        [RUNS_ANOTHER] = "each other host that may run it has an instance, and can have only one",
        [LACKS_CAPACITY] = "no other host has room for it",
        [NO_OBSTACLE] = NULL};
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    enum obstacle furthest = NO_HOST;

    if (!spec || s->is_job || p->slot.len == SLOT_NODE_LEN ||
        !service_wants_slot(&c->catalog, s, &p->slot) ||
        (placement_is_moving(p) && node_is_alive(&c->catalog, &p->row.move_to)))
        return NULL;
    const struct instance *i = catalog_placed_instance(&c->catalog, p);

    if (i && instance_is_done(i))
        return NULL;
    ranking_select_service(ranking, &c->catalog, s);
    for (const struct ranked_host *h = ranking->hosts; h && h < ranking->hosts + ranking->count;
         h++) {
        if (ulid_equal(&h->node, &p->row.node) || drains_has(&c->drains, &h->node))
            continue;
        enum obstacle found = assess_target(h, spec);

        furthest = found > furthest ? found : furthest;
    }
    return reasons[furthest];
}

static uint32_t count_healthy_elsewhere(const struct context *c, const struct service *s,
                                        const struct ulid *node)
{
    struct placement *p;
    uint32_t count = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i = catalog_placed_instance(&c->catalog, p);

        count += i && instance_is_healthy(&c->catalog, i) && !ulid_equal(&p->row.node, node) &&
                 !drains_has(&c->drains, &p->row.node);
    }
    return count;
}

bool drain_obstacle_is_harmless(const struct context *c, const struct service *s,
                                const struct ulid *node)
{
    struct arena mem = {0};
    struct placement *p;
    bool ret = false;

    if (!s || !s->has_row || !bytes_equal_str(s->row.name, BUS_SERVICE))
        return false;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!(node ? ulid_equal(&p->row.node, node) : drains_has(&c->drains, &p->row.node)))
            continue;
        ret = 2 * count_healthy_elsewhere(c, s, &p->row.node) >
                  service_desired_count(&c->catalog, s) &&
              drain_obstacle_find(c, s, p, &(struct ranking){.mem = &mem});
        if (!ret)
            break;
    }
    arena_deinit(&mem);
    return ret;
}
