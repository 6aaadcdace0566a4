#include "core/control/placement/spare_instance.h"

#include "core/control/placement/slot_data.h"
#include "core/wire/mount_traits.h"

/* Whether the instance is healthy and could take over any numbered slot. */
static bool is_reassignable(const struct catalog *c, const struct instance *i)
{
    return instance_is_healthy(c, i) && node_is_alive(c, instance_node(i)) && !i->abandoned &&
           i->slot_len == SLOT_ORDINAL_LEN;
}

/* Whether the placement of its slot names another healthy instance. */
static bool is_spare(const struct catalog *c, const struct instance *i)
{
    struct slot slot = instance_slot(i);
    const struct placement *p = catalog_placement(i->service, &slot);
    const struct instance *other = p ? catalog_placed_instance(c, p) : NULL;

    return is_reassignable(c, i) && other && other != i && instance_is_healthy(c, other);
}

static const struct instance *first_reassignable(const struct catalog *c, const struct service *s,
                                                 const struct slot *slot)
{
    const struct sorted_list *all = service_instances(s);
    struct sorted_list_pos at = instances_seek_slot(all, slot);
    const struct instance *i;

    while ((i = sorted_list_at(all, at)) != NULL && instance_is_in_slot(i, slot)) {
        if (is_reassignable(c, i))
            return i;
        at = sorted_list_next(all, at);
    }
    return NULL;
}

const struct instance *spare_instance_find(const struct catalog *c, const struct service *s,
                                           const struct slot *from)
{
    const struct service_spec *spec = startable_spec(c, s);
    const struct instance *i;

    if (spec_uses_variable(spec, "slot") || spec_is_stateful(spec) ||
        mount_has_writable_file(spec) || (spec && spec->partition != PARTITION_AVAILABLE))
        return NULL;
    if (from)
        return first_reassignable(c, s, from);
    if (!s->surplus_count)
        return NULL;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (is_spare(c, i))
            return i;
    }
    return NULL;
}

static bool is_done(const struct catalog *c, const struct service *s, const struct slot *slot)
{
    const struct placement *p = catalog_placement(s, slot);
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;

    return i && instance_is_done(i);
}

bool spare_instance_find_slot(const struct catalog *c, const struct service *s, struct slot *ret)
{
    uint32_t wanted = service_is_per_host(s) ? 0 : service_desired_count(c, s);

    for (uint32_t k = 0; k < wanted; k++) {
        *ret = slot_ordinal(k);
        const struct instance *i = slot_best_instance(c, s, ret);

        if (!is_done(c, s, ret) && (!i || i->state != INSTANCE_STATE_RUNNING))
            return true;
    }
    return false;
}
