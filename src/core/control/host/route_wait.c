#include "core/control/host/route_wait.h"

#include "core/control/catalog/versions.h"
#include "core/control/common/context.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/local_instance.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"
#include "core/control/services/gateway_status.h"
#include "core/control/stacks/release_rows.h"
#include "core/wire/ingress_names.h"

/* Plus the port's index, these identify the module's check results. listen_wait.c uses the numbers below them. */
#define CHECK_ROUTED_PORT (UINT64_C(4) << 56)
#define CHECK_ANY_ADDRESS (CHECK_ROUTED_PORT + (UINT64_C(1) << 32))
#define CHECK_OWN_ADDRESS (CHECK_ROUTED_PORT + (UINT64_C(2) << 32))

#define TIMEOUT_MS 1000
/* A new service has no version to return to, so it may wait for ever. */
#define SLOW_POLL_AFTER (1 * KITH_MIN)
#define SLOW_POLL       (1 * KITH_SEC)

static bool is_routed(const struct service_spec *spec, struct bytes port)
{
    for (uint32_t k = 0; k < spec->mesh.routes_n; k++) {
        if (bytes_equal(spec->mesh.routes[k].port, port))
            return true;
    }
    return bytes_equal(spec->mesh.port, port);
}

static bool was_routed(const struct service_spec *baseline, const struct port_spec *port)
{
    const struct port_spec *old = route_find_port(baseline, port->name);

    return old && route_port_number(old) == route_port_number(port) &&
           is_routed(baseline, old->name);
}

/* Whether the ingress forwards requests to the service's main port, which is `port`. */
static bool is_site_port(const struct service_spec *spec, struct bytes port)
{
    for (uint32_t k = 0; k < ingress_routes_count(&spec->mesh); k++) {
        struct route_spec r = ingress_routes_get(&spec->mesh, k);

        if (!r.redirect_to.url.len && !r.maintenance.enabled &&
            (!r.port.len || bytes_equal(r.port, port)))
            return bytes_equal(spec->mesh.port, port);
    }
    return false;
}

/* Other unchanged ports may be closed on purpose, as in a passive replica. A new service has no `baseline`. */
static bool must_accept(const struct service_spec *spec, const struct service_spec *baseline,
                        const struct port_spec *port)
{
    if (baseline && !was_routed(baseline, port))
        return is_routed(spec, port->name);
    return spec->rollback_ms != UINT32_MAX && is_site_port(spec, port->name);
}

static bool has_handler(const struct service_spec *spec, struct bytes port)
{
    for (uint32_t k = 0; k < spec->handlers_n; k++) {
        if (bytes_equal(spec->handlers[k].port, port))
            return true;
    }
    return false;
}

/* The newest version that has become healthy, or else the oldest. NULL if that is the instance's own version. */
static const struct service_spec *find_baseline(const struct state *state,
                                                const struct local_instance *i, struct arena *mem)
{
    struct ulid version = i->spec_id, previous;
    struct version_row verdict;

    while ((!version_read_verdict(state, &i->service, &version, &verdict, mem) || verdict.bad) &&
           version_find_previous(state, &i->service, &version, &previous))
        version = previous;
    return ulid_equal(&version, &i->spec_id) ? NULL
                                             : version_spec(state, &i->service, &version, mem);
}

static bool is_being_added(const struct state *state, const struct local_instance *i,
                           struct arena *mem)
{
    const struct release_row *r = release_read_newest(state, i->spec->stack.name, mem);
    const struct release_service *e = release_find_service(r, i->spec->name);

    return e && r->stage != RELEASE_STAGE_LIVE && e->role == RELEASE_ROLE_DEPLOYED &&
           ulid_is_zero(&e->previous_version);
}

/* The index of the first port at or after `index` that must accept connections, or i->ports_n. */
static uint32_t find_awaited_port(const struct turn *t, const struct local_instance *i,
                                  uint32_t index)
{
    if (i->spec->mesh.kind == MESH_KIND_NONE && !i->spec->handlers_n)
        return i->ports_n;
    struct arena mem = {0};
    const struct service_spec *baseline = find_baseline(t->state, i, &mem);
    bool has_routes = i->spec->mesh.kind != MESH_KIND_NONE &&
                      !(baseline && baseline->mesh.kind == MESH_KIND_NONE);

    if (!baseline && !is_being_added(t->state, i, &mem))
        index = i->ports_n;
    for (; index < i->ports_n; index++) {
        const struct port_spec *port = route_find_port(i->spec, i->ports[index].name);

        if (port && (has_handler(i->spec, port->name) ||
                     (has_routes && must_accept(i->spec, baseline, port))))
            break;
    }
    arena_deinit(&mem);
    return index;
}

static void wait_for_port(struct local_instance *i, uint32_t index, kith_time now_us)
{
    i->routing = (struct route_wait){.next_us = index < i->ports_n ? now_us : 0, .port = index};
}

void route_wait_begin(const struct turn *t, struct local_instance *i)
{
    wait_for_port(i, find_awaited_port(t, i, 0), t->now_us);
}

void route_wait_tick(const struct context *c, struct turn *t, struct local_instance *i)
{
    if (!route_wait_is_active(&i->routing) || t->now_us < i->routing.next_us)
        return;
    i->routing.next_us =
        t->now_us +
        (t->now_us < i->health.began_us + SLOW_POLL_AFTER ? LISTEN_WAIT_POLL : SLOW_POLL);
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.instance = i->id,
                                                   .number = CHECK_ROUTED_PORT + i->routing.port,
                                                   .kind = CHECK_KIND_TCP,
                                                   .addr = rebind_local_addr(c, i),
                                                   .port = i->ports[i->routing.port].port,
                                                   .timeout_ms = TIMEOUT_MS}});
}

void route_wait_set_reason(struct local_instance *i)
{
    i->routing.reported = true;
    if (i->routing.gateway_problem) {
        local_instance_set_reason(i, "%s", i->routing.gateway_problem);
        return;
    }
    local_instance_set_reason(
        i, "does not listen on port %u, to which its requests are routed%s",
        i->ports[i->routing.port].port,
        i->routing.on_loopback
            ? ", except on an address such as 127.0.0.1: make it listen on 0.0.0.0"
            : "");
}

/* An empty `addr` matches any listener on the awaited port. */
static void find_listener(struct turn *t, const struct local_instance *i, uint64_t check,
                          struct bytes addr)
{
    struct open_requests sockets = {.ports = &i->ports[i->routing.port],
                                    .ports_n = 1,
                                    .pid = net_attach_has_namespace(i->spec) ? i->pid : 0,
                                    .addr = addr,
                                    .listeners = true};

    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.instance = i->id,
                                                   .number = check + i->routing.port,
                                                   .timeout_ms = TIMEOUT_MS,
                                                   .requests = sockets}});
}

static void report_loopback(struct context *c, struct turn *t, struct local_instance *i,
                            bool on_loopback)
{
    if (i->routing.on_loopback == on_loopback)
        return;
    i->routing.on_loopback = on_loopback;
    route_wait_set_reason(i);
    local_instance_publish(c, t, i);
}

static void handle_attempt(struct context *c, struct turn *t, struct local_instance *i,
                           const struct event_checked *e)
{
    const char *problem =
        e->ok && i->spec->handlers_n ? gateway_host_problem(&c->catalog, &c->self) : NULL;

    if (problem != i->routing.gateway_problem) {
        i->routing.gateway_problem = problem;
        if (problem || !e->ok) {
            route_wait_set_reason(i);
            i->failed_checks++;
            local_instance_publish(c, t, i);
        }
    }
    if (problem)
        return;
    /* Also after a failure, because routes can change without a restart. */
    uint32_t next = find_awaited_port(t, i, i->routing.port + e->ok);

    if (next != i->routing.port) {
        wait_for_port(i, next, t->now_us);
        local_instance_set_reason(i, "runs");
        health_probes_on_routable(c, t, i);
    } else if (i->routing.reported) {
        find_listener(t, i, CHECK_ANY_ADDRESS, (struct bytes){0});
    } else if (t->now_us >= i->reported_us + HEALTH_REASON_DELAY) {
        route_wait_set_reason(i);
        i->failed_checks++;
        local_instance_publish(c, t, i);
    }
}

void route_wait_on_check_result(struct context *c, struct turn *t, struct local_instance *i,
                                const struct event_checked *e)
{
    if (i->phase != PHASE_UP || !route_wait_is_active(&i->routing))
        return;
    uint64_t check = e->number - i->routing.port;

    /* In this order, a port that opens between the two questions is not taken for one on loopback. */
    if (check == CHECK_ROUTED_PORT)
        handle_attempt(c, t, i, e);
    else if (check == CHECK_ANY_ADDRESS && e->ok)
        find_listener(t, i, CHECK_OWN_ADDRESS, rebind_local_addr(c, i));
    else if (check == CHECK_ANY_ADDRESS || check == CHECK_OWN_ADDRESS)
        report_loopback(c, t, i, check == CHECK_OWN_ADDRESS && !e->ok);
}
