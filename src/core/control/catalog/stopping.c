#include "core/control/catalog/stopping.h"

#include "core/control/catalog/specs.h"

#define SIGNAL_TERM 15

struct stop_policy stopping_policy(const struct service_spec *spec)
{
    struct stop_policy stop = spec->stop;

    if (!stop.signal)
        stop.signal = SIGNAL_TERM;
    if (!stop.grace_ms)
        stop.grace_ms = STOPPING_GRACE / KITH_MS;
    /* Zero selects the default, so "no delay" is encoded as UINT32_MAX. */
    if (!stop.after_ms)
        stop.after_ms = STOPPING_AFTER / KITH_MS;
    else if (stop.after_ms == UINT32_MAX)
        stop.after_ms = 0;
    return stop;
}

const struct instance *stopping_find_reusable(const struct catalog *c, const struct service *s,
                                              const struct slot *slot)
{
    struct sorted_list_pos at = instances_seek_slot(service_instances(s), slot);
    const struct instance *i;

    for (; (i = sorted_list_at(service_instances(s), at)) != NULL && instance_is_in_slot(i, slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (i->state == INSTANCE_STATE_STOPPING && !i->given_up &&
            ulid_equal(instance_spec(i), &s->row.spec) && node_is_alive(c, instance_node(i)))
            return i;
    }
    return NULL;
}
