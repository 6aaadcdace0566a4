#include "core/control/catalog/graceful_stop.h"

#include "core/control/catalog/spec_cache.h"

#define SIGNAL_TERM 15

struct stop_policy graceful_stop_policy(const struct service_spec *spec)
{
    struct stop_policy stop = spec->stop;

    if (!stop.signal)
        stop.signal = SIGNAL_TERM;
    if (!stop.grace_ms)
        stop.grace_ms = STOP_GRACE_DEFAULT / KITH_MS;
    /* Zero selects the default, so "no delay" is encoded as UINT32_MAX. */
    if (!stop.drain_delay_ms)
        stop.drain_delay_ms = STOP_AFTER_DEFAULT / KITH_MS;
    else if (stop.drain_delay_ms == UINT32_MAX)
        stop.drain_delay_ms = 0;
    return stop;
}

const struct instance *graceful_stop_find_reusable(const struct catalog *c, const struct service *s,
                                                   const struct slot *slot)
{
    struct sorted_list_pos at = instances_seek_slot(service_instances(s), slot);
    const struct instance *i;

    for (; (i = sorted_list_at(service_instances(s), at)) != NULL && instance_is_in_slot(i, slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (i->state == INSTANCE_STATE_STOPPING && !i->abandoned &&
            ulid_equal(instance_spec(i), &s->row.spec) && node_is_alive(c, instance_node(i)))
            return i;
    }
    return NULL;
}
