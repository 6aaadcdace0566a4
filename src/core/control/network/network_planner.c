/*
 * Terms of the plan (proto/network.toml):
 *
 *   link group    containers with the same stack and networks, which share firewall rules and DNS names
 *   plan_member   an allow-list entry: a link group or socket mark, and an address that it may reach
 *   mesh number   the offset from MESH_BASE of the loopback address at which the mesh proxies a service
 *   guarded       those loopback addresses that lead to services on private networks
 *   confined      the allow list of isolated instances, which the firewall recognizes by their socket mark
 */
#include "core/control/network/network_planner.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/endpoints/maintenance.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/control/network/port_claims.h"
#include "core/control/services/gateway_status.h"
#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/remote_names.h"
#include "core/network/ruleset.h"
#include "core/wire/config_rules.h"
#include "lib/base/default_ports.h"

#include <stdlib.h>
#include <string.h>

/* Classes of backends, best first. */
enum backend_rank {
    RANK_SERVING,
    RANK_HEALTHY,
    RANK_RUNNING,
    RANK_STOPPING,
    RANK_DAEMON_DOWN,
    RANK_NONE
};

struct container {
    const struct instance *instance;
    const struct instance_row *row;
    const struct service_spec *spec; /* of its own version; may be NULL */
    enum backend_rank rank;
};

struct builder {
    struct network_planner *planner;
    const struct catalog *catalog;
    struct network_plan *plan;
    const struct container *containers; /* cluster-wide, grouped by service */
    uint32_t containers_n;
    struct buf members, names, redirects, ports, confined;
};

#define PUSH(list, ...) buf_append((list), &(__VA_ARGS__), sizeof(__VA_ARGS__))

/* Moves a list into the arena. */
static void *finish_list(struct builder *b, struct buf *list, size_t item_size, uint32_t *ret_n)
{
    struct bytes copy = arena_bytes(b->planner->mem, buf_bytes(list));

    *ret_n = (uint32_t)(list->len / item_size);
    buf_deinit(list);
    return (void *)(uintptr_t)copy.data;
}

static bool is_local_container(const struct builder *b, const struct container *c)
{
    return block_of(c->row->network.address) == b->plan->block;
}

/* ---- containers ---- */

/* For an instance whose host is not alive: whether its process may still run. */
static bool may_still_run(const struct builder *b, const struct instance *i)
{
    struct network_planner *p = b->planner;
    const struct lost_host *lost = lost_hosts_find(p->lost_hosts, instance_node(i));

    if (!lost || lost->address_reused || lost->silent)
        return false;
    if (p->turn->now_us >= lost->lost_us + REPLACED_GRACE_US)
        return instance_is_placed(b->catalog, i);
    p->replan_at_us = kith_time_min(p->replan_at_us, lost->lost_us + REPLACED_GRACE_US);
    return true;
}

static enum backend_rank rank_of(struct builder *b, const struct instance *i)
{
    if (!instance_state_has_process((enum instance_state)i->state) ||
        lost_hosts_list_has(&b->planner->lost_hosts->replaced, instance_id(i)))
        return RANK_NONE;
    if (instance_is_healthy(b->catalog, i)) {
        if (maintenance_find_reason(b->planner->endpoints, instance_node(i), instance_id(i)))
            return RANK_STOPPING;
        return instance_is_serving(b->catalog, i) ? RANK_SERVING : RANK_HEALTHY;
    }
    if (instance_is_running(b->catalog, i))
        return i->state == INSTANCE_STATE_STOPPING || i->superseded ? RANK_STOPPING : RANK_RUNNING;
    return node_is_alive(b->catalog, instance_node(i)) || may_still_run(b, i) ? RANK_DAEMON_DOWN
                                                                              : RANK_NONE;
}

static void find_containers(struct builder *b)
{
    struct buf all = {0}, running = {0}, pending = {0};
    const struct service *s;
    const struct instance *i;

    SERVICES_FOREACH(s, b->catalog)
    {
        if (!s->uses_network)
            continue;
        struct running_versions versions = transition_list_serving(b->catalog, s, b->planner->mem);

        INSTANCES_FOREACH (i, service_instances(s)) {
            const struct host_subnet *host = host_subnets_find(b->planner->hosts, instance_node(i));
            struct container c = {i, instance_decode(i, b->planner->mem),
                                  transition_find_version(versions, i)->spec, RANK_NONE};
            const struct network_attachment *a = &c.row->network;

            if (!a->group || !host || !host->valid || block_of(a->address) != host->row.block ||
                !range_is_container(b->plan->range, a->address))
                continue;
            c.rank = rank_of(b, i);
            if (c.rank == RANK_NONE && i->state != INSTANCE_STATE_PENDING)
                continue;
            PUSH(&all, c);
            PUSH(c.rank == RANK_NONE ? &pending : &running, a->address);
        }
    }
    b->containers = finish_list(b, &all, sizeof(struct container), &b->containers_n);
    uint32_t *list = finish_list(b, &running, sizeof(*list), &b->plan->running_n);

    ipv4_sort(list, b->plan->running_n);
    b->plan->running = list;
    list = finish_list(b, &pending, sizeof(*list), &b->plan->pending_n);
    ipv4_sort(list, b->plan->pending_n);
    b->plan->pending = list;
}

/* ---- backends and published ports ---- */

struct backends {
    uint32_t *addresses;
    uint32_t n;
    bool ready; /* they are neither starting, unhealthy nor stopping */
};

/* The containers of one service. */
struct replicas {
    const struct private_service *service;
    const struct container *items;
    uint32_t count;
};

static bool publishes_port(const struct service_spec *spec, const struct published_port *port)
{
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        struct published_port own = spec->network.publish[k];

        own.claimed_ms = port->claimed_ms;
        if (wire_equal(&published_port_struct, &own, port))
            return true;
    }
    return false;
}

/* Whether the container's own version accepts connections from this published port, or with NULL, from the service's
 * address. */
static bool is_backend(const struct builder *b, const struct private_service *s,
                       const struct container *c, const struct published_port *port)
{
    if (port && port->local && !is_local_container(b, c))
        return false;
    if (s->versions.count == 1)
        return true;
    if (port)
        return publishes_port(c->spec, port);
    return attachments_share_network(&c->row->network, &s->networks) &&
           (!c->spec->mesh.allow_n || s->spec->mesh.kind != MESH_KIND_NONE);
}

static struct backends select_backends(struct builder *b, const struct replicas *all,
                                       const struct published_port *port)
{
    const struct container *list = all->items;
    uint32_t n = all->count;
    struct backends ret = {.addresses = arena_array(b->planner->mem, n, sizeof(uint32_t))};
    enum backend_rank best = RANK_DAEMON_DOWN;

    for (uint32_t k = 0; k < n; k++) {
        if (list[k].rank > best || !is_backend(b, all->service, &list[k], port))
            continue;
        ret.n = list[k].rank < best ? 0 : ret.n;
        best = list[k].rank;
        ret.addresses[ret.n++] = list[k].row->network.address;
    }
    ipv4_sort(ret.addresses, ret.n);
    ret.ready = ret.n && best != RANK_RUNNING && best != RANK_STOPPING;
    return ret;
}

/* The addresses are sorted, so those in this host's block are adjacent. */
static struct backends prefer_local(const struct builder *b, struct backends all)
{
    struct backends here = {.ready = all.ready};

    for (uint32_t k = 0; k < all.n; k++) {
        if (block_of(all.addresses[k]) == b->plan->block && !here.n++)
            here.addresses = &all.addresses[k];
    }
    return here.n ? here : all;
}

struct ordered_port {
    struct plan_port port;
    /* Of two services that were given one port in a partition, the older claim keeps it: port_claim_is_older(). */
    int64_t claimed_ms;
    uint32_t order;
};

/* `first` is the first host port; 0 if there is none. */
static void add_published_port(struct builder *b, const struct replicas *all,
                               const struct service_spec *spec, const struct published_port *want,
                               uint32_t first)
{
    const struct service *s = all->service->service;
    struct backends to = prefer_local(b, select_backends(b, all, want));
    bool active = service_is_active(b->catalog, s);
    bool counted = active && config_rules_scales_by_requests(spec);
    bool asleep = counted && !spec->scale.min && !want->local && !to.ready;
    uint32_t address = 0;

    /* A stopped service frees its ports. */
    if (!first || (!to.n && (want->local || !active)) ||
        (want->address.len && !ipv4_parse(&address, want->address)))
        return;
    for (uint32_t j = 0; j <= want->extra_ports && first + j <= UINT16_MAX &&
                         want->container_port + j <= UINT16_MAX;
         j++) {
        struct ordered_port one = {{.host_port = {address, want->protocol, (uint16_t)(first + j)},
                                    .container_port = (uint16_t)(want->container_port + j),
                                    .backends = to.addresses,
                                    .backends_n = asleep ? 0 : to.n,
                                    .scaled_service = counted ? s->id : (struct ulid){{0}},
                                    .asleep = asleep,
                                    .ipv6 = port_uses_ipv6(want, spec)},
                                   want->claimed_ms,
                                   (uint32_t)(b->ports.len / sizeof(one))};

        PUSH(&b->ports, one);
    }
}

/* Another healthy version keeps those of its ports that the serving one does not use. */
static void add_published_ports(struct builder *b, const struct replicas *all)
{
    const struct private_service *s = all->service;
    struct port_claims serving = {s->spec->network.publish, s->spec->network.publish_n};

    if (!spec_is_private(s->versions.items->spec) ||
        stack_holds_cover(b->catalog->state, s->spec) ||
        (service_is_held(s->service) && s->service->transition->is_new))
        return;
    for (uint32_t k = 0; k < serving.count; k++)
        add_published_port(b, all, s->spec, &serving.items[k], s->ports[k]);
    for (uint32_t j = 1; j < s->versions.count; j++) {
        const struct running_version *v = &s->versions.items[j];

        for (uint32_t k = 0; v->health == VERSION_HEALTHY && k < v->spec->network.publish_n; k++) {
            const struct published_port *want = &v->spec->network.publish[k];

            if (want->local || !port_claims_find(serving, want))
                add_published_port(b, all, v->spec, want, want->port);
        }
    }
}

static int compare_claims(const void *a, const void *b)
{
    const struct ordered_port *x = a, *y = b;
    struct host_port one = x->port.host_port, other = y->port.host_port;

    one.address = other.address = 0;
    int order = host_port_compare(&one, &other);

    if (!order && x->claimed_ms != y->claimed_ms)
        return x->claimed_ms < y->claimed_ms ? -1 : 1;
    return order ? order : (x->order > y->order) - (x->order < y->order);
}

static int compare_ports(const void *a, const void *b)
{
    return host_port_compare(&((const struct plan_port *)a)->host_port,
                             &((const struct plan_port *)b)->host_port);
}

/* Whether `at` conflicts with an older claim. Those on the same port number are at the end of `ports`. */
static bool is_port_taken(const struct plan_port *ports, uint32_t n, const struct host_port *at)
{
    for (; n && ports[n - 1].host_port.port == at->port &&
           ports[n - 1].host_port.protocol == at->protocol;
         n--) {
        if (!at->address || !ports[n - 1].host_port.address ||
            ports[n - 1].host_port.address == at->address)
            return true;
    }
    return false;
}

static void finish_ports(struct builder *b)
{
    uint32_t n, kept = 0;
    struct ordered_port *all = finish_list(b, &b->ports, sizeof(*all), &n);
    struct plan_port *ports = arena_array(b->planner->mem, n, sizeof(*ports));

    if (n > 1)
        qsort(all, n, sizeof(*all), compare_claims);
    for (uint32_t k = 0; k < n; k++) {
        if (!is_port_taken(ports, kept, &all[k].port.host_port))
            ports[kept++] = all[k].port;
    }
    if (kept > 1)
        qsort(ports, kept, sizeof(*ports), compare_ports);
    b->plan->ports = ports;
    b->plan->ports_n = kept;
}

/* plan->services has the order of planner->services, until finish_services(). */
static struct plan_service *fill_services(struct builder *b)
{
    const struct private_services *all = b->planner->services;
    struct plan_service *list = arena_array(b->planner->mem, all->count, sizeof(*list));
    uint32_t from = 0, to;

    for (uint32_t k = 0; k < all->count; k++, from = to) {
        const struct service *s = all->items[k].service;

        while (from < b->containers_n &&
               ulid_compare(&b->containers[from].instance->service->id, &s->id) < 0)
            from++;
        for (to = from; to < b->containers_n && b->containers[to].instance->service == s;)
            to++;
        struct replicas own = {&all->items[k], to > from ? &b->containers[from] : NULL, to - from};
        struct backends best = select_backends(b, &own, /* port= */ NULL);

        list[k] = (struct plan_service){all->items[k].address, best.addresses, best.n};
        add_published_ports(b, &own);
    }
    finish_ports(b);
    return list;
}

static void finish_services(struct builder *b, struct plan_service *list)
{
    b->plan->services = list;
    for (uint32_t k = 0; k < b->planner->services->count; k++) {
        if (list[k].address)
            list[b->plan->services_n++] = list[k];
    }
}

/* ---- addresses and names per link group (containers with the same stack and networks) ---- */

struct ranked_name {
    struct plan_name name;
    bool foreign; /* from another stack: shadowed by the same name in the container's own stack */
    bool weak;    /* shadowed by the same name without this flag, unless only that one is foreign */
};

/* Of the entries for one name, only those with the lowest rank are used. */
static int name_rank(const struct ranked_name *name)
{
    return 2 * name->foreign + name->weak;
}

static void add_name(struct builder *b, struct ranked_name one, struct bytes text)
{
    one.name.name = attachment_normalize_name(text, b->planner->mem);
    if (one.name.name.len)
        PUSH(&b->names, one);
}

/* Docker's NAME.NETWORK. */
static void add_qualified_name(struct builder *b, struct ranked_name one, struct bytes name,
                               struct bytes network)
{
    one.name.kind = PLAN_NAME_KIND_TASKS; /* keeps it out of /etc/hosts */
    one.weak = true;
    add_name(b, one,
             bytes_str(arena_printf(b->planner->mem, BYTES_FMT "." BYTES_FMT, BYTES_ARG(name),
                                    BYTES_ARG(network))));
}

/* Compose's PROJECT-SERVICE-N, which counts from 1. */
static void add_replica_name(struct builder *b, const struct network_attachment *group,
                             const struct container *c)
{
    const struct service_spec *spec = c->spec;
    struct slot slot = instance_slot(c->instance);
    struct ranked_name one = {.name = {.scope = group->group,
                                       .address = c->row->network.address,
                                       .kind = PLAN_NAME_KIND_TASKS},
                              .foreign = !bytes_equal(group->stack, c->row->network.stack),
                              .weak = true};

    if (spec && spec->stack.name.len && slot.len == SLOT_ORDINAL_LEN)
        add_name(b, one,
                 bytes_str(arena_printf(b->planner->mem, BYTES_FMT "-" BYTES_FMT "-%u",
                                        BYTES_ARG(spec->stack.name), BYTES_ARG(spec->stack.service),
                                        slot_number(&slot) + 1)));
}

static void add_service_names(struct builder *b, const struct network_attachment *group,
                              const struct private_service *s, const struct plan_service *backends)
{
    struct ranked_name one = {.name = {.scope = group->group, .address = s->address},
                              .foreign = !bytes_equal(group->stack, s->networks.stack)};
    const struct bytes names[] = {s->spec->name, s->spec->stack.service};

    for (uint32_t k = 0; k < s->networks.networks_n; k++) {
        const struct network_use *network = &s->networks.networks[k];

        if (!attachment_is_on(group, s->networks.stack, network))
            continue;
        for (uint32_t j = 0; j < network->aliases_n; j++)
            add_name(b, one, network->aliases[j]);
        if (s->spec->stack.service.len)
            add_qualified_name(b, one, s->spec->stack.service, network->name);
    }
    for (size_t k = 0; k < 2 && names[k].len; k++) {
        struct bytes tasks =
            bytes_str(arena_printf(b->planner->mem, "tasks." BYTES_FMT, BYTES_ARG(names[k])));
        struct ranked_name task = one;

        add_name(b, one, names[k]);
        task.name.kind = PLAN_NAME_KIND_TASKS;
        for (uint32_t j = 0; j < backends->backends_n; j++) {
            task.name.address = backends->backends[j];
            add_name(b, task, tasks);
        }
    }
}

/* A service has the networks and aliases of each version that runs. Returns whether the group shares one. */
static bool add_names_of_versions(struct builder *b, const struct network_attachment *group,
                                  const struct private_service *s,
                                  const struct plan_service *backends)
{
    struct private_service version = *s;
    bool is_reachable = false;

    for (uint32_t k = 0; k < s->versions.count; k++) {
        if (k) {
            version.spec = s->versions.items[k].spec;
            version.networks = attachment_of(version.spec, b->planner->mem);
        }
        if (!spec_is_private(version.spec) || !attachments_share_network(group, &version.networks))
            continue;
        add_service_names(b, group, &version, backends);
        is_reachable = true;
    }
    return is_reachable;
}

static void fill_group(struct builder *b, const struct network_attachment *group,
                       const struct plan_service *backends)
{
    for (uint32_t k = 0; k < b->containers_n; k++) {
        const struct container *c = &b->containers[k];
        struct plan_member member = {group->group, c->row->network.address};
        struct ranked_name host = {.name = {.scope = member.group,
                                            .address = member.address,
                                            .kind = PLAN_NAME_KIND_CONTAINER}};

        if (!attachments_share_network(group, &c->row->network))
            continue;
        PUSH(&b->members, member);
        /* An instance shares its names with its successor in the slot. */
        host.weak = !instance_is_placed(b->catalog, c->instance);
        add_name(b, host, attachment_hostname(instance_id(c->instance), b->planner->mem));
        if (!host.weak)
            add_replica_name(b, group, c);
    }
    for (uint32_t k = 0; k < b->planner->services->count; k++) {
        const struct private_service *s = &b->planner->services->items[k];
        struct plan_member member = {group->group, s->address};

        if (s->address && add_names_of_versions(b, group, s, &backends[k]))
            PUSH(&b->members, member);
    }
}

static int compare_names(const void *a, const void *b)
{
    const struct ranked_name *x = a, *y = b;

    if (x->name.scope == y->name.scope && bytes_equal(x->name.name, y->name.name) &&
        name_rank(x) != name_rank(y))
        return name_rank(x) - name_rank(y);
    int order = network_names_compare(&x->name, &y->name);

    return order ? order : (int)x->name.kind - (int)y->name.kind;
}

static void finish_names(struct builder *b)
{
    uint32_t n, kept = 0;
    struct ranked_name *all = finish_list(b, &b->names, sizeof(*all), &n);
    struct plan_name *names = arena_array(b->planner->mem, n, sizeof(*names));
    const struct ranked_name *last = NULL;

    if (n > 1)
        qsort(all, n, sizeof(*all), compare_names);
    for (uint32_t k = 0; k < n; k++) {
        if (last && last->name.scope == all[k].name.scope &&
            bytes_equal(last->name.name, all[k].name.name) &&
            (name_rank(last) != name_rank(&all[k]) || last->name.address == all[k].name.address))
            continue;
        last = &all[k];
        names[kept++] = last->name;
    }
    b->plan->names = names;
    b->plan->names_n = kept;
}

/* ---- links and mesh redirects per container ---- */

static const struct private_service *find_private_service(const struct builder *b,
                                                          struct bytes name)
{
    const struct service *s = catalog_find(b->catalog, name);

    return s ? private_services_find(b->planner->services, &s->id) : NULL;
}

/* Returns NULL if there is no such private service, or the container shares no network with it. */
static const struct private_service *find_reachable_service(const struct builder *b,
                                                            const struct network_attachment *from,
                                                            struct bytes name)
{
    const struct private_service *found = find_private_service(b, name);

    return found && found->address && attachments_share_network(from, &found->networks) ? found
                                                                                        : NULL;
}

static void add_links(struct builder *b, const struct network_attachment *from,
                      const struct network_spec *spec)
{
    for (uint32_t k = 0; k < spec->links_n; k++) {
        const struct private_service *to = find_reachable_service(b, from, spec->links[k].value);

        if (to)
            add_name(b,
                     (struct ranked_name){.name = {.scope = from->address, .address = to->address}},
                     spec->links[k].key);
    }
}

static void add_redirect(struct builder *b, const struct container *c,
                         const struct service_spec *to, uint32_t address, uint16_t port)
{
    uint16_t number =
        mesh_number_for_caller(b->planner->context->mesh_addrs, to, c->instance->service->row.name);
    struct plan_redirect one = {c->row->network.address, address, port ? port : number,
                                MESH_BASE + number, PORT_MESH};

    if (number)
        PUSH(&b->redirects, one);
}

/* Adds the redirects behind ${mesh.NAME} for the container's `needs` or `wants`. */
static void redirect_dependencies(struct builder *b, const struct container *c,
                                  const struct bytes *names, uint32_t n)
{
    for (uint32_t k = 0; k < n; k++) {
        const struct service *s = catalog_find(b->catalog, names[k]);
        const struct service_spec *to = s ? serving_spec(b->catalog, s) : NULL;

        if (to && to->mesh.kind != MESH_KIND_NONE &&
            (spec_is_private(to) ? find_reachable_service(b, &c->row->network, names[k]) != NULL
                                 : !attachment_is_internal(&c->row->network)))
            add_redirect(b, c, to, range_mesh(b->plan->range), /* port= */ 0);
    }
}

static uint16_t mesh_port(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (!spec->mesh.port.len || bytes_equal(spec->ports[k].name, spec->mesh.port))
            return spec->ports[k].container_port ? spec->ports[k].container_port
                                                 : spec->ports[k].port;
    }
    return 0;
}

/* Redirects the mesh port of each reachable service address to HAProxy once it listens, or always if the service has
 * an allow list. HAProxy expects plain HTTP, so callers of an HTTPS port bypass it. */
static void redirect_mesh_services(struct builder *b, const struct container *c)
{
    for (uint32_t k = 0; k < b->planner->services->count; k++) {
        const struct private_service *s = &b->planner->services->items[k];

        if (s->spec->mesh.kind == MESH_KIND_NONE || !s->address || !mesh_port(s->spec) ||
            !attachments_share_network(&c->row->network, &s->networks))
            continue;
        b->planner->uses_mesh = true;
        if (s->spec->mesh.allow_n ||
            (!s->spec->mesh.https &&
             mesh_address_is_ready(b->planner->context->mesh_addrs, s->spec->name)))
            add_redirect(b, c, s->spec, s->address, mesh_port(s->spec));
    }
}

/* A stack that runs in both clusters is as isolated there as it is here. */
static bool may_call_remote(const struct builder *b, const struct network_attachment *from,
                            const struct remote_call *call)
{
    const struct private_service *local = find_private_service(b, call->service);

    return !attachment_is_internal(from) &&
           (!local || attachments_share_network(from, &local->networks));
}

/* Version 0.3.0 does not export the port, but its endpoints have it. */
static uint16_t find_remote_port(const struct remote_service *s)
{
    return s->port || s->endpoints_n == 0 ? s->port : s->endpoints[0].port;
}

static void add_remote_call(struct builder *b, uint32_t from, const struct remote_call *call)
{
    struct network_planner *p = b->planner;
    uint16_t number = mesh_ensure_number(p->context->mesh_addrs, call->name);
    uint32_t address = REMOTE_NAMES_BASE + number, mesh = MESH_BASE + number;
    struct ranked_name name = {.name = {.scope = from, .address = address}};
    struct remote_service target;

    if (!number)
        return;
    PUSH(&b->redirects,
         (struct plan_redirect){from, range_mesh(b->plan->range), number, mesh, PORT_MESH});
    PUSH(&b->redirects, (struct plan_redirect){from, address, PORT_MESH, mesh, PORT_MESH});
    if (call->alias.len)
        add_name(b, name, call->alias);
    if (!remote_lookup_read(p->turn, call->name, &target, p->mem))
        return;
    if (find_remote_port(&target))
        PUSH(&b->redirects,
             (struct plan_redirect){from, address, find_remote_port(&target), mesh, PORT_MESH});
    if (target.private_network)
        add_name(b, name,
                 bytes_str(arena_printf(p->mem, BYTES_FMT ".service." BYTES_FMT ".kith",
                                        BYTES_ARG(call->service), BYTES_ARG(call->bridge))));
}

static void add_remote_calls(struct builder *b, const struct network_attachment *from,
                             const struct service_spec *spec)
{
    struct remote_calls calls = remote_calls_list(b->planner->turn, spec, b->planner->mem);

    for (uint32_t k = 0; k < calls.count; k++) {
        if (may_call_remote(b, from, &calls.items[k]))
            add_remote_call(b, from->address, &calls.items[k]);
    }
}

static struct plan_container fill_container(struct builder *b, const struct container *c)
{
    const struct network_attachment *a = &c->row->network;
    const struct service_spec *spec = c->spec;
    const struct private_service *own =
        private_services_find(b->planner->services, &c->instance->service->id);
    struct plan_container ret = {.address = a->address,
                                 .group = a->group,
                                 .internal = attachment_is_internal(a),
                                 .service = own ? own->address : 0,
                                 .pid = c->row->pid};

    redirect_mesh_services(b, c);
    if (!spec)
        return ret;
    ret.ipv6 = attachment_has_ipv6(a, spec);
    ret.dns = spec->network.dns;
    ret.dns_n = spec->network.dns_n;
    add_links(b, a, &spec->network);
    add_remote_calls(b, a, spec);
    redirect_dependencies(b, c, spec->needs, spec->needs_n);
    redirect_dependencies(b, c, spec->wants, spec->wants_n);
    return ret;
}

/* A container in the network namespace of another calls from that one's address. */
static void add_calls_of_sidecars(struct builder *b, const struct container *const by_address[256])
{
    const struct state *state = b->planner->turn->state;
    struct bytes self = ulid_bytes(&b->catalog->self);

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, self); row;
         row = state_next(state, row, self)) {
        const struct instance *i = catalog_instance_of(b->catalog, row);
        const struct service_spec *spec = i ? startable_spec(b->catalog, i->service) : NULL;

        if (!spec || spec->network.mode != NETWORK_MODE_SERVICE)
            continue;
        const struct network_attachment *a = &instance_decode(i, b->planner->mem)->network;
        const struct container *owner = by_address[a->address % 256];

        if (owner && ulid_equal(instance_id(owner->instance), &a->netns_instance))
            add_remote_calls(b, &owner->row->network, spec);
    }
}

static void fill_containers(struct builder *b, const struct plan_service *backends)
{
    const struct container *by_address[256] = {0};
    struct plan_container *list = arena_array(b->planner->mem, 256, sizeof(*list));
    uint32_t n = 0;

    for (uint32_t k = 0; k < b->containers_n; k++) {
        if (is_local_container(b, &b->containers[k]))
            by_address[b->containers[k].row->network.address % 256] = &b->containers[k];
    }
    for (uint32_t k = 0; k < 256; k++) {
        uint32_t first = 0;

        if (!by_address[k])
            continue;
        list[n] = fill_container(b, by_address[k]);
        /* Fill each link group once, at its first container. */
        while (list[first].group != list[n].group)
            first++;
        if (first == n++)
            fill_group(b, &by_address[k]->row->network, backends);
    }
    add_calls_of_sidecars(b, by_address);
    b->plan->containers = list;
    b->plan->containers_n = n;
}

/* ---- confined services of this host ---- */

struct guarded_address {
    uint32_t address;
    struct bytes stack;
};

/* Collects this host's mesh addresses that lead to a private service, including per-caller addresses. */
static const struct guarded_address *fill_guarded(struct builder *b)
{
    struct mesh_addresses *mesh = b->planner->context->mesh_addrs;
    struct buf all = {0};

    for (struct bytes name = {0}; (name = mesh_addresses_next(mesh, name)).len;) {
        const uint8_t *end = memchr(name.data, MESH_CALLER_SEPARATOR, name.len);

        if (!end) /* see may_call_remote() */
            end = memchr(name.data, '@', name.len);
        const struct private_service *to =
            find_private_service(b, end ? bytes_of(name.data, (size_t)(end - name.data)) : name);

        if (!to)
            continue;
        struct guarded_address one = {MESH_BASE + mesh_ensure_number(mesh, name),
                                      to->networks.stack};

        PUSH(&all, one);
    }
    const struct guarded_address *list = finish_list(b, &all, sizeof(*list), &b->plan->guarded_n);
    uint32_t *addresses = arena_array(b->planner->mem, b->plan->guarded_n, sizeof(*addresses));

    for (uint32_t k = 0; k < b->plan->guarded_n; k++)
        addresses[k] = list[k].address;
    b->plan->guarded = addresses;
    return list;
}

static void allow_same_stack(struct builder *b, const struct network_attachment *from,
                             struct bytes stack, uint32_t address)
{
    struct plan_member member = {from->mark, address};

    if (address && bytes_equal(from->stack, stack))
        PUSH(&b->confined, member);
}

/* Lists the private addresses that each confined instance (spec_isolation.h) may reach: those of its own stack. */
static void fill_confined(struct builder *b)
{
    const struct state *state = b->planner->turn->state;
    struct bytes self = ulid_bytes(&b->catalog->self);
    const struct guarded_address *guarded = fill_guarded(b);

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, self); row;
         row = state_next(state, row, self)) {
        const struct instance *i = catalog_instance_of(b->catalog, row);
        const struct network_attachment *from =
            i ? &instance_decode(i, b->planner->mem)->network : NULL;

        if (!from || from->mark <= RULESET_CONFINED || !from->stack.len ||
            !instance_state_has_process((enum instance_state)i->state))
            continue;
        for (uint32_t k = 0; k < b->containers_n; k++)
            allow_same_stack(b, from, b->containers[k].row->network.stack,
                             b->containers[k].row->network.address);
        for (uint32_t k = 0; k < b->planner->services->count; k++)
            allow_same_stack(b, from, b->planner->services->items[k].networks.stack,
                             b->planner->services->items[k].address);
        for (uint32_t k = 0; k < b->plan->guarded_n; k++)
            allow_same_stack(b, from, guarded[k].stack, guarded[k].address);
    }
    b->plan->confined =
        finish_list(b, &b->confined, sizeof(*b->plan->confined), &b->plan->confined_n);
}

/* ---- peers ---- */

static int compare_peers(const void *a, const void *b)
{
    const struct tunnel_peer *x = a, *y = b;

    return (x->block > y->block) - (x->block < y->block);
}

static struct tunnel_peer make_peer(const struct builder *b, const struct host_subnet *h)
{
    const struct member *m = members_get(b->catalog->members, &h->node);
    const struct lost_host *lost = lost_hosts_find(b->planner->lost_hosts, &h->node);

    return (struct tunnel_peer){
        .key = h->row.key,
        .block = h->row.block,
        .host = m->row->host,
        .port = h->row.port,
        .host_addresses = h->row.host_addresses,
        .host_addresses_n = h->row.host_addresses_n,
        .probed = h->row.answers_probes && m->state == MEMBER_STATE_ALIVE,
        .tunneled = tunnel_fallback_is_used(&b->planner->context->network->fallback, &h->node) &&
                    !(lost && lost->address_reused),
    };
}

static void fill_peers(struct builder *b)
{
    const struct host_subnets *hosts = b->planner->hosts;
    struct tunnel_peer *peers = arena_array(b->planner->mem, hosts->count, sizeof(*peers));
    uint32_t n = 0;

    for (uint32_t k = 0; k < hosts->count; k++) {
        const struct host_subnet *h = &hosts->items[k];

        if (h->valid && h->row.block != b->plan->block)
            peers[n++] = make_peer(b, h);
    }
    if (n > 1)
        qsort(peers, n, sizeof(*peers), compare_peers);
    b->plan->peers = peers;
    b->plan->peers_n = n;
}

void network_planner_fill(struct network_planner *p, struct network_plan *plan)
{
    struct builder b = {.planner = p, .catalog = &p->context->catalog, .plan = plan};

    plan->bus_gateway = gateway_is_wanted(b.catalog);
    fill_peers(&b);
    find_containers(&b);
    struct plan_service *services = fill_services(&b);

    fill_containers(&b, services);
    fill_confined(&b);
    finish_services(&b, services);
    finish_names(&b);
    plan->members = finish_list(&b, &b.members, sizeof(*plan->members), &plan->members_n);
    plan->redirects = finish_list(&b, &b.redirects, sizeof(*plan->redirects), &plan->redirects_n);
}
