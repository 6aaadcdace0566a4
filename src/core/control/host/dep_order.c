#include "core/control/host/dep_order.h"

#include "core/control/catalog/service_status.h"
#include "lib/base/plant.h"

uint32_t dep_order_list_unmet(const struct context *c, const struct service_spec *spec,
                              kith_time now_us, struct arena *mem, const struct bytes **ret_names,
                              kith_time *at_us)
{
    const struct service *self = catalog_find(&c->catalog, spec->name);
    struct bytes *names = arena_array(mem, spec->needs_n, sizeof(*names));
    uint32_t count = 0;

    *ret_names = names;
    if (PLANTED(PLANT_START_BEFORE_NEEDS))
        return 0;
    for (uint32_t k = 0; k < spec->needs_n; k++) {
        const struct service *need = catalog_find(&c->catalog, spec->needs[k]);

        if (need && self && graph_edge_state(c->catalog.graph, &self->id, &need->id) == GRAPH_HELD)
            continue; /* an edge that would close a cycle is reported but not enforced */
        if (!need || !service_is_ready(&c->catalog, need, now_us, at_us))
            names[count++] = arena_bytes(mem, spec->needs[k]);
    }
    return count;
}

/* Whether the dependent service has a running instance that must stop. */
static bool is_stopping(const struct context *c, const struct service *dependent)
{
    bool all_stop = c->halting || c->leaving || !service_is_active(&c->catalog, dependent);
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(dependent)) {
        if (!instance_is_running(&c->catalog, i) ||
            (c->leaving && !c->halting && !ulid_equal(instance_node(i), &c->self)))
            continue;
        struct slot slot = instance_slot(i);

        if (all_stop || i->superseded || !service_wants_slot(&c->catalog, dependent, &slot))
            return true;
    }
    return false;
}

bool dep_order_may_stop(const struct context *c, const struct service *s)
{
    struct service *dependent;

    SERVICES_FOREACH(dependent, &c->catalog)
    {
        if (dependent != s && service_blocks_stop(&c->catalog, dependent, s) &&
            is_stopping(c, dependent))
            return false;
    }
    return true;
}
