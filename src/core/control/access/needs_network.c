/*
 * Computes the permissions required for networks, ports, ingress names and addresses (see required_permissions.h).
 * Each function appends to the list `n`, which the authorizer checks afterwards.
 *
 * A stack is a group of services that are deployed together. NEED_ALL(RUN, NODE) requires the `run` permission on
 * all hosts, and guards whatever gives access to a host itself.
 */
#include "core/control/access/required_permissions.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/ingress.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/control/network/port_claims.h"
#include "core/control/requests/find_instance.h"
#include "core/control/stacks/stack_rows.h"
#include "core/network/network_range.h"
#include "core/wire/ingress_names.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"

#include <string.h>

/* ---- networks: joining one gives access to every port of the services on it ---- */

static const struct network_use *find_network(const struct network_attachment *a, struct bytes name)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (bytes_equal(a->networks[k].name, name))
            return &a->networks[k];
    }
    return NULL;
}

/* The name of a network is protected even while no service is on it, so that it cannot be joined before its stack is
 * deployed. require_for_join() covers the services on the network, which may belong to several stacks or to none. */
void needs_add_network_name(struct needs *n, struct bytes stack, const struct network_use *use)
{
    struct bytes owner = stack_owner(n->turn->state, STACK_NETWORK, use->name, &n->mem);
    const char *stack_prefix = arena_printf(&n->mem, BYTES_FMT "_", BYTES_ARG(stack));

    if (owner.len && !bytes_equal(owner, stack))
        needs_add_owner(n, OBJECT_KIND_STACK, owner);
    else if (!owner.len && stack.len && bytes_starts(use->name, bytes_str(stack_prefix)))
        needs_add_prefix_stacks(n, stack, use->name, '_');
    else if (!owner.len && (stack.len || use->external))
        NEED_ALL(RUN, SERVICE); /* any service may use it, and any stack may declare it */
}

/* The owners of a network are the services that list it without `external`. A network with only external users
 * belongs to the cluster. */
static void require_for_join(struct needs *n, struct bytes stack, const struct network_use *use)
{
    const struct catalog *c = &n->control->context.catalog;
    bool owned = false, shared = use->external;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!s->uses_network || !service_exists(c, s) || !spec_is_private(target_spec(c, s)))
            continue;
        struct network_attachment other = attachment_of(target_spec(c, s), &n->mem);
        const struct network_use *other_use = find_network(&other, use->name);

        if (!other_use || !attachment_is_on(&other, stack, use))
            continue;
        shared = shared || other_use->external;
        owned = owned || !other_use->external;
        if (!other_use->external && (!stack.len || !bytes_equal(stack, other.stack)))
            needs_add_owner(n, OBJECT_KIND_SERVICE, s->row.name);
    }
    if (shared && !owned)
        NEED_ALL(RUN, NODE);
}

void needs_add_networks(struct needs *n, const struct service_spec *spec)
{
    const struct catalog *c = &n->control->context.catalog;

    if (!spec_is_private(spec))
        return;
    const struct service *s = catalog_find_current(c, spec->name);
    const struct service_spec *before = s ? target_spec(c, s) : NULL;
    struct network_attachment requested = attachment_of(spec, &n->mem), current = {0};

    if (spec_is_private(before) && bytes_equal(before->stack.name, spec->stack.name))
        current = attachment_of(before, &n->mem);
    for (uint32_t k = 0; k < requested.networks_n; k++) {
        const struct network_use *granted = find_network(&current, requested.networks[k].name);

        if (!granted || granted->external != requested.networks[k].external)
            require_for_join(n, requested.stack, &requested.networks[k]);
    }
}

/* ---- ports and ingress names ---- */

/* Returns the first port of `p` that is reserved for Kith, or 0. The ingress ports count even while closed, because
 * the ingress opens them only on first use. */
static unsigned find_reserved_port(struct needs *n, const struct published_port *p)
{
    struct ingress_settings ingress = ingress_effective_settings(n->turn->state, &n->mem);
    bool off = ingress.hosts_n == 1 && bytes_equal_str(ingress.hosts[0], INGRESS_NONE);
    const struct published_port reserved[] = {
        {.port = PORT_MESH, .extra_ports = PORT_RELAY - PORT_MESH, .protocol = p->protocol},
        {.port = PORT_VXLAN, .protocol = PORT_PROTOCOL_UDP},
        {.port = PORT_PRIVATE_API, .extra_ports = PORT_BUS_GATEWAY - PORT_PRIVATE_API},
        {.port = ingress.http_port},
        {.port = ingress.https_port}};
    const struct published_port *found =
        port_claims_find((struct port_claims){reserved, off ? 3 : 5}, p);

    return found ? port_overlap(found, p) : 0;
}

void needs_add_ports(struct needs *n, const struct service *s, const struct service_spec *spec)
{
    const struct catalog *c = &n->control->context.catalog;
    struct port_claims requested = port_claims_from_spec(spec, &n->mem);
    struct port_claims current = port_claims_list_all(c, n->turn->state, s, &n->mem);
    const struct service *other;

    for (uint32_t k = 0; k < requested.count; k++) {
        const struct published_port *p = &requested.items[k];
        unsigned port = port_claims_find_exact(current, p) ? 0 : find_reserved_port(n, p);

        if (!port)
            continue;
        n->cause.reason =
            arena_printf(&n->mem, "port %u, which is reserved for Kith or its ingress", port);
        NEED_ALL(RUN, NODE);
    }
    if (!requested.count ||
        authority_allows(n->caller, ACCESS_PERMISSION_RUN, authority_wildcard(OBJECT_KIND_SERVICE),
                         /* why= */ NULL))
        return;
    SERVICES_FOREACH(other, c)
    {
        struct port_claims other_ports =
            port_claims_list_all(c, n->turn->state, other == s ? NULL : other, &n->mem);

        for (uint32_t k = 0; k < requested.count && other_ports.count; k++) {
            const struct published_port *p = &requested.items[k],
                                        *conflict = port_claims_find(other_ports, p);
            const struct published_port *own_port =
                conflict ? port_claims_find_exact(current, p) : NULL;

            /* Fixed ports of two services can be in use on different hosts, so neither loses its port. */
            if (!conflict || (own_port && (!spec_is_private(spec) ||
                                           port_claim_is_older(own_port, s, conflict, other))))
                continue;
            n->cause.reason = arena_printf(&n->mem, "port %u/%s", port_overlap(conflict, p),
                                           port_protocol_name(p->protocol));
            needs_add_owner(n, OBJECT_KIND_SERVICE, other->row.name);
            break;
        }
    }
}

static void require_for_route(struct needs *n, const struct service *s, struct ingress_route route)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct ingress_claim *owner = ingress_claims_owner(c, route), *covered = NULL;

    if (ingress_claims_find_own(c, s, route))
        return;
    n->cause.reason = arena_printf(&n->mem, "the ingress name " BYTES_FMT, BYTES_ARG(route.name));
    if (ingress_name_is_any(
            route.name)) /* it gets the requests for every name that a team gives up */
        NEED_ALL(RUN, CLUSTER);
    if (owner)
        needs_add_owner(n, OBJECT_KIND_SERVICE, owner->service->row.name);
    /* A wildcard's certificate is valid for the names that it covers, and it would receive their requests once their
     * owners release them. */
    while ((covered = ingress_claims_next_covered(c, route.name, covered)) != NULL) {
        if (!validate_has_permission(n->caller, ACCESS_PERMISSION_RUN,
                                     covered->service->row.name)) {
            needs_add_owner(n, OBJECT_KIND_SERVICE, covered->service->row.name);
            return;
        }
    }
}

void needs_add_ingress(struct needs *n, const struct service *s, const struct service_spec *spec)
{
    for (uint32_t k = 0; k < ingress_names_count(&spec->mesh); k++)
        require_for_route(n, s, ingress_route_of(spec, k, &n->mem));
}

/* ---- addresses ---- */

static bool is_one_of(uint8_t letter, const char *letters)
{
    return letter && strchr(letters, letter);
}

/* `name` is in lower case, or empty if it had characters that DNS does not allow. */
static bool is_remote_name(struct bytes name)
{
    name.len -= name.len && name.data[name.len - 1] == '.';
    size_t label = name.len;

    while (label && name.data[label - 1] != '.')
        label--;
    return label < name.len && ipaddr_scope(name) == IPADDR_INVALID && !ipaddr_is_ambiguous(name) &&
           !bytes_equal_str(bytes_of(name.data + label, name.len - label), "localhost");
}

void needs_add_address(struct needs *n, struct bytes host)
{
    enum ipaddr_scope scope = ipaddr_scope(host);
    bool remote = scope == IPADDR_PUBLIC || scope == IPADDR_PRIVATE;
    uint32_t address;

    if (scope == IPADDR_INVALID)
        remote = is_remote_name(attachment_normalize_name(host, &n->mem));
    else if (ipv4_parse(&address, host))
        remote = remote && !range_has(n->control->context.network->range, address);
    else /* an IPv4 address in IPv6 notation starts with a zero or a colon */
        remote = remote && !is_one_of(host.data[0], "0:");
    if (!remote)
        NEED_ALL(RUN, NODE);
}

/* Whether a running container has this address, and the caller may register its service. */
static bool is_own_container(struct needs *n, struct bytes address)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s;
    const struct instance *i;

    SERVICES_FOREACH(s, c)
    {
        if (!service_exists(c, s) ||
            !validate_has_permission(n->caller, ACCESS_PERMISSION_WRITE, s->row.name))
            continue;
        INSTANCES_FOREACH (i, service_instances(s)) {
            if (instance_is_running(c, i) &&
                bytes_equal(instance_decode(i, &n->mem)->addr, address))
                return true;
        }
    }
    return false;
}

static bool is_protected_address(struct needs *n, struct bytes host)
{
    const struct network *network = n->control->context.network;
    enum ipaddr_scope scope = ipaddr_scope(host);
    uint32_t address;

    if (scope == IPADDR_LINK_LOCAL)
        return true;
    if (!network->active || (scope != IPADDR_PRIVATE && scope != IPADDR_PUBLIC))
        return false;
    if (!ipv4_parse(&address, host))
        return is_one_of(host.data[0], "0:"); /* IPv4 in IPv6 notation */
    return range_has(network->range, address) && !is_own_container(n, host);
}

void needs_add_endpoint_addr(struct needs *n, struct bytes host)
{
    if (authority_is_admin(n->caller) || !is_protected_address(n, host))
        return;
    n->cause = (struct need_cause){
        .service = bytes_str("the registration"),
        .reason = "an address that is link-local, or private to another service"};
    NEED_ALL(RUN, NODE);
    n->cause = (struct need_cause){0};
}

/* Hosts that confine services refuse IPv4 loopback addresses at connect time, as they do when a DNS name or a
 * redirect leads to one. */
static bool is_checked_on_connect(const struct needs *n, struct bytes host)
{
    uint32_t address;

    return members_feature_level(n->control->context.catalog.members) >= FEATURE_NETWORKS &&
           ipv4_parse(&address, host) && ipaddr_scope(host) == IPADDR_LOOPBACK;
}

/* Checks the URL's host. A URL that is not HTTP or HTTPS, or whose host is ambiguous because of several @ signs,
 * requires `run` on all hosts. */
void needs_add_url(struct needs *n, struct bytes url)
{
    size_t from = bytes_starts(url, bytes_str("http://"))    ? 7
                  : bytes_starts(url, bytes_str("https://")) ? 8
                                                             : 0;
    size_t end = from, to;
    unsigned at_signs = 0;

    for (; from && end < url.len && !is_one_of(url.data[end], "/?#"); end++) {
        if (url.data[end] == '@' && !at_signs++)
            from = end + 1;
    }
    if (!from || at_signs > 1) {
        NEED_ALL(RUN, NODE);
        return;
    }
    bool brackets = from < end && url.data[from] == '[';

    from += brackets;
    for (to = from; to < end && url.data[to] != (brackets ? ']' : ':');)
        to++;
    if (!is_checked_on_connect(n, bytes_of(url.data + from, to - from)))
        needs_add_address(n, bytes_of(url.data + from, to - from));
}

static bool has_own_network(const struct catalog *c, const struct service_spec *spec)
{
    if (spec->network.mode != NETWORK_MODE_SERVICE)
        return spec->network.mode != NETWORK_MODE_HOST;
    const struct service *owner = catalog_find(c, spec->network.service);

    return owner && spec_is_private(target_spec(c, owner));
}

/* On the host's network, any port that was not assigned to the instance belongs to another program. */
void needs_add_port_forward(struct needs *n, struct bytes instance, uint16_t port)
{
    const struct context *c = &n->control->context;
    const struct instance *i = find_instance_for_exec(c, instance);

    if (!i) /* the handler rejects the request */
        return;
    const struct service_spec *spec =
        version_spec(n->turn->state, &i->service->id, instance_spec(i), &n->mem);
    const struct instance_row *row = instance_decode(i, &n->mem);
    bool owns_port = spec && has_own_network(&c->catalog, spec);

    for (uint32_t k = 0; k < row->ports_n; k++)
        owns_port = owns_port || row->ports[k].port == port;
    for (uint32_t k = 0; spec && spec->container.image.len && k < spec->ports_n; k++)
        owns_port = owns_port || spec->ports[k].container_port == port;
    if (owns_port)
        return;
    n->cause = (struct need_cause){
        .service = instance,
        .reason = arena_printf(&n->mem, "port %u, which it does not list under `ports`", port)};
    NEED_ALL(RUN, NODE);
}
