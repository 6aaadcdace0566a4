#include "core/control/host/listen_wait.h"

#include "core/control/common/context.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/local_instance.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"
#include "core/wire/config_rules.h"

/* The numbers that identify this module's check results. health_probes.c and request_drain.c use lower numbers. */
#define CHECK_OWN_SOCKETS         (UINT64_C(2) << 56)
#define CHECK_PREDECESSOR_SOCKETS (UINT64_C(3) << 56)
#define CHECK_BEFORE_UPDATE       (CHECK_PREDECESSOR_SOCKETS + 1)

#define TIMEOUT_MS 1000
/* An instance that opens no port is ready after this time, as it would be without the wait. */
#define GATE_MAX_US (30 * KITH_SEC)

/* On the host's network, an instance's sockets can be identified only by its ports. */
static bool has_known_sockets(const struct local_instance *i)
{
    return i->ports_n || net_attach_has_namespace(i->spec);
}

static const struct local_instance *find_predecessor(const struct local_instances *locals,
                                                     const struct local_instance *i)
{
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        /* A restarted daemon no longer knows which instances are being replaced. */
        bool precedes = other->being_replaced || (other->known_at_start && other->epoch < i->epoch);

        if (other != i && precedes && other->phase == PHASE_UP &&
            ulid_equal(&other->service, &i->service) && slot_compare(&other->slot, &i->slot) == 0)
            return has_known_sockets(other) ? other : NULL;
    }
    return NULL;
}

static bool may_wait(const struct local_instance *i)
{
    return i->spec->check.kind == CHECK_KIND_NONE && !i->spec->startup && !i->spec->liveness &&
           has_known_sockets(i);
}

void listen_wait_resume(struct local_instance *i)
{
    if (may_wait(i))
        i->listening.next_us = i->min_up_at_us;
}

void listen_wait_begin(const struct local_instances *locals, struct local_instance *i)
{
    i->listening = (struct listen_wait){0};
    if (!may_wait(i))
        return;
    if (find_predecessor(locals, i)) {
        i->listening.next_us = i->min_up_at_us;
    } else if (config_rules_wakes_by_port(i->spec)) {
        i->listening =
            (struct listen_wait){.next_us = i->health.began_us + LISTEN_WAIT_POLL, .gates = true};
        i->state = INSTANCE_STATE_STARTING;
    } else if (i->has_listened) {
        i->listening = (struct listen_wait){.next_us = i->min_up_at_us, .in_place = true};
    }
}

static bool publishes_tcp(const struct network_spec *spec)
{
    for (uint32_t k = 0; k < spec->publish_n; k++) {
        if (spec->publish[k].protocol == PORT_PROTOCOL_TCP)
            return true;
    }
    return false;
}

void listen_wait_expedite_check(struct local_instance *i, kith_time now_us)
{
    if (has_known_sockets(i))
        i->listening.next_us = now_us;
    else
        health_expedite(&i->health, now_us);
}

static bool precedes_check(const struct local_instance *i)
{
    return i->spec->check.kind != CHECK_KIND_NONE;
}

static void poll_sockets(const struct context *c, struct turn *t, const struct local_instance *i,
                         const struct local_instance *target, uint64_t number)
{
    struct open_requests sockets = {.ports = target->ports,
                                    .ports_n = target->ports_n,
                                    .pid = net_attach_has_namespace(target->spec) ? target->pid : 0,
                                    .listeners = true,
                                    .udp = i->listening.gates && !publishes_tcp(&i->spec->network)};

    if (!sockets.pid)
        sockets.addr = rebind_local_addr(c, target);
    else if (precedes_check(i) || sockets.udp)
        sockets.ports_n = 0; /* any port, but not on loopback, where temporary servers listen */
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.instance = i->id,
                                                   .number = number,
                                                   .timeout_ms = TIMEOUT_MS,
                                                   .requests = sockets}});
}

void listen_wait_prepare_update(const struct context *c, struct turn *t, struct local_instance *i)
{
    if (has_known_sockets(i))
        poll_sockets(c, t, i, i, CHECK_BEFORE_UPDATE);
}

void listen_wait_tick(const struct context *c, struct turn *t, struct local_instance *i)
{
    if (!listen_wait_is_active(&i->listening) || t->now_us < i->listening.next_us)
        return;
    i->listening.next_us = t->now_us + LISTEN_WAIT_POLL;
    poll_sockets(c, t, i, i, CHECK_OWN_SOCKETS);
}

static void end_wait(struct context *c, struct turn *t, struct local_instance *i)
{
    bool was_held_back = i->listening.gates || i->listening.reported;

    i->listening = (struct listen_wait){0};
    i->has_listened = false;
    if (precedes_check(i)) {
        health_expedite(&i->health, t->now_us);
    } else if (was_held_back) {
        local_instance_set_reason(i, "runs");
        health_probes_update_state(c, t, i);
    }
}

void listen_wait_on_check_result(const struct local_instances *locals, struct context *c,
                                 struct turn *t, struct local_instance *i,
                                 const struct event_checked *e)
{
    if (e->number == CHECK_BEFORE_UPDATE)
        i->has_listened = e->ok;
    if (i->phase != PHASE_UP || !listen_wait_is_active(&i->listening))
        return;
    if (e->number == CHECK_OWN_SOCKETS && (i->listening.gates || i->listening.in_place)) {
        if (e->ok || t->now_us >= i->health.began_us + GATE_MAX_US)
            end_wait(c, t, i);
    } else if (e->number == CHECK_OWN_SOCKETS) {
        const struct local_instance *other = e->ok ? NULL : find_predecessor(locals, i);

        if (other)
            poll_sockets(c, t, i, other, CHECK_PREDECESSOR_SOCKETS);
        else if (e->ok || !precedes_check(i) || !i->ports_n)
            end_wait(c, t, i);
    } else if (e->number == CHECK_PREDECESSOR_SOCKETS && !e->ok) {
        end_wait(c, t, i);
    } else if (e->number == CHECK_PREDECESSOR_SOCKETS && !i->listening.reported &&
               !precedes_check(i) && !route_wait_is_active(&i->routing)) {
        i->listening.reported = true;
        i->state = INSTANCE_STATE_STARTING; /* so the next version replaces it without waiting */
        local_instance_set_reason(
            i, "does not listen on a port yet; the previous instance serves until it does");
        local_instance_publish(c, t, i);
    }
}
