#include "core/control/host/request_drain.h"

#include "core/control/catalog/graceful_stop.h"
#include "core/control/common/context.h"
#include "core/control/host/mesh_trust.h"
#include "core/control/host/net_attach.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/spec_vars.h"

/* Identifies this module's check results; higher than any number that health_probes.c uses. */
#define DRAIN_CHECK_NUMBER (UINT64_C(1) << 56)

/* Whether an instance of the service has left the lookups but still runs, as during a move. Dependents may have been
 * started with its address. */
static bool has_outgoing_instance(const struct context *c, const struct service *s)
{
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(&c->catalog, i) && i->state == INSTANCE_STATE_RUNNING &&
            !instance_is_serving(&c->catalog, i))
            return true;
    }
    return false;
}

/* Whether the instance was started with endpoints that are gone, so that it serves badly, if at all. */
static bool has_stale_endpoints(const struct context *c, const struct local_instance *i)
{
    if (i->spec->on_change == ON_CHANGE_IGNORE ||
        i->values_hash == spec_vars_hash(&c->catalog, i->spec))
        return false;
    for (uint32_t k = 0; k < i->spec->needs_n; k++) {
        const struct service *need = catalog_find(&c->catalog, i->spec->needs[k]);

        if (need && has_outgoing_instance(c, need))
            return false;
    }
    return true;
}

/* Draining helps only if lookups can return another instance of the service. */
static bool is_worth_draining(const struct context *c, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct instance *other;

    if (!s || !service_is_active(&c->catalog, s) || c->halting ||
        (!i->ports_n && !i->network.group) || i->state != INSTANCE_STATE_RUNNING ||
        has_stale_endpoints(c, i))
        return false;
    INSTANCES_FOREACH (other, service_instances(s)) {
        if (!ulid_equal(instance_id(other), &i->id) && instance_is_serving(&c->catalog, other))
            return true;
    }
    return false;
}

static bool is_proxied(const struct local_instance *i)
{
    return i->spec->mesh.kind == MESH_KIND_HTTP;
}

kith_time request_drain_begin(const struct context *c, const struct turn *t,
                              struct local_instance *i)
{
    struct stop_policy stop = graceful_stop_policy(i->spec);

    i->drain_until_us = 0;
    if (!stop.drain_delay_ms || !is_worth_draining(c, i))
        return t->now_us;
    kith_time signal_us = t->now_us + (i->step_down.published ? 0 : stop.drain_delay_ms * KITH_MS);

    /* Requests are not awaited if the instance holds a lease, which a successor may be waiting for. Nor are they for
     * an unproxied service with data: database replicas stay connected until one of them stops. */
    if (i->ports_n && i->spec->partition == PARTITION_AVAILABLE &&
        (is_proxied(i) || !slot_data_is_tracked(i->spec)))
        i->drain_until_us = signal_us + stop.grace_ms * KITH_MS;
    return signal_us;
}

bool request_drain_poll(struct turn *t, struct local_instance *i)
{
    struct open_requests requests = {.ports = i->ports,
                                     .ports_n = i->ports_n,
                                     .pid = net_attach_has_namespace(i->spec) ? i->pid : 0,
                                     .proxied = is_proxied(i)};

    if (t->now_us >= i->drain_until_us)
        return false;
    requests.waited_ms = graceful_stop_policy(i->spec).grace_ms -
                         (uint32_t)((i->drain_until_us - t->now_us) / KITH_MS);
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.instance = i->id,
                                                   .number = DRAIN_CHECK_NUMBER,
                                                   .timeout_ms = REQUEST_DRAIN_INTERVAL / KITH_MS,
                                                   .requests = requests}});
    i->signal_us = kith_time_min(t->now_us + REQUEST_DRAIN_INTERVAL, i->drain_until_us);
    return true;
}

bool request_drain_on_count(struct context *c, struct turn *t, struct local_instance *i,
                            const struct event_checked *e)
{
    static const char wait_reason[] = "waits for its requests before it stops";

    if (e->number != DRAIN_CHECK_NUMBER)
        return false;
    if (i->phase != PHASE_ENDING || !i->signal_us)
        return true;
    /* HAProxy's next worker will send requests to this instance until it has received the changes that it missed. */
    if (e->ok && i->spec->mesh.kind != MESH_KIND_NONE && mesh_trust_has_stale_reload(c))
        return true;
    if (e->ok) {
        i->drain_until_us = 0;
        i->signal_us = t->now_us;
    } else if (!bytes_starts(buf_bytes(&i->reason), bytes_str(wait_reason))) {
        local_instance_set_reason(i, "%s: " BYTES_FMT, wait_reason, BYTES_ARG(e->text));
        local_instance_publish(c, t, i);
    }
    return true;
}
