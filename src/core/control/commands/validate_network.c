#include "core/control/commands/validate_network.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/tags.h"
#include "core/control/network/attachment.h"
#include "core/control/network/host_subnets.h"
#include "core/control/network/port_claims.h"
#include "core/control/network/service_addresses.h"
#include "core/network/network_range.h"
#include "lib/base/ascii.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"

#include <string.h>

#define PORT_REMEDY                                                                                           \
    "choose another port, or publish it only where its instances run (`local`, or `mode: host` in Compose), " \
    "with a placement constraint that excludes the hosts where the port is in use"

static bool append_error(struct buf *why, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool append_error(struct buf *why, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(why, format, args);
    va_end(args);
    return false;
}

/* ---- one service ---- */

static bool needs_address(const struct check_spec *check)
{
    return check && (check->kind == CHECK_KIND_HTTP || check->kind == CHECK_KIND_TCP);
}

static bool is_placed_with(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t k = 0; k < spec->affinity_n; k++) {
        if (spec->affinity[k].kind == AFFINITY_KIND_WITH &&
            bytes_equal(spec->affinity[k].service, name))
            return true;
    }
    return false;
}

static bool validate_mode(const struct service_spec *spec, struct buf *why)
{
    const struct network_spec *n = &spec->network;

    if (!spec->container.image.len &&
        (n->mode != NETWORK_MODE_HOST || n->dns_n || n->dns_search_n || n->dns_options_n))
        return append_error(why, "only a container has network settings; write run: {image: NAME}");
    if (!spec_is_private(spec) && (n->networks_n || n->publish_n || n->links_n))
        return append_error(why,
                            "networks, publish and links need a private network; remove them, or "
                            "use mode private");
    if (!spec_is_private(spec) && (n->ipv6 || n->no_ipv6))
        return append_error(why, "ipv6 needs a private network; remove it, or use mode private");
    if (n->mode == NETWORK_MODE_NONE &&
        (spec->ports_n || needs_address(&spec->check) || needs_address(spec->startup) ||
         needs_address(spec->liveness)))
        return append_error(why,
                            "nothing can reach the ports of a container without a network; remove "
                            "them, and use an exec check");
    if (n->mode == NETWORK_MODE_SERVICE && bytes_equal(n->service, spec->name))
        return append_error(why, "it cannot share its own network");
    if (n->mode == NETWORK_MODE_SERVICE && !is_placed_with(spec, n->service))
        return append_error(why,
                            "it shares the network of " BYTES_FMT
                            ", so it has to run on the same host; "
                            "add place: {with: [" BYTES_FMT "]}",
                            BYTES_ARG(n->service), BYTES_ARG(n->service));
    for (uint32_t k = 0; k < spec->ports_n && n->mode != NETWORK_MODE_HOST; k++) {
        const struct port_spec *p = &spec->ports[k];

        if (p->port && p->container_port && p->port != p->container_port)
            return append_error(why,
                                "port " BYTES_FMT
                                " is a port of the container only; remove `port`, and "
                                "add \"%u:%u\" to network.publish",
                                BYTES_ARG(p->name), p->port, p->container_port);
    }
    return true;
}

/* These strings go into /etc/hosts and /etc/resolv.conf. */
static bool validate_dns_strings(const struct bytes *words, uint32_t n, const char *what,
                                 struct buf *why)
{
    for (uint32_t k = 0; k < n; k++) {
        bool good = words[k].len > 0;

        for (size_t j = 0; j < words[k].len; j++) {
            uint8_t c = words[k].data[j];

            good = good && (ascii_is_alnum(c) || (c && strchr("-_.:", c)));
        }
        if (!good)
            return append_error(
                why, "%s \"" BYTES_FMT "\" is not valid; use letters, digits, '-', '_' and '.'",
                what, BYTES_ARG(words[k]));
    }
    return true;
}

static bool validate_names(const struct network_spec *n, struct buf *why)
{
    bool ok = validate_dns_strings(n->dns, n->dns_n, "the DNS server", why) &&
              validate_dns_strings(n->dns_search, n->dns_search_n, "the search domain", why) &&
              validate_dns_strings(n->dns_options, n->dns_options_n, "the DNS option", why);

    for (uint32_t k = 0; ok && k < n->dns_n; k++) {
        if (ipaddr_scope(n->dns[k]) == IPADDR_INVALID)
            ok = append_error(why, "the DNS server \"" BYTES_FMT "\" is not an IP address",
                              BYTES_ARG(n->dns[k]));
    }
    for (uint32_t k = 0; ok && k < n->networks_n; k++)
        ok = validate_dns_strings(n->networks[k].aliases, n->networks[k].aliases_n, "the alias",
                                  why);
    for (uint32_t k = 0; ok && k < n->links_n; k++)
        ok = validate_dns_strings(&n->links[k].key, 1, "the link", why);
    return ok;
}

/* ---- ports ---- */

static bool validate_published(const struct network_spec *n, struct buf *why)
{
    uint32_t count = 0, address;

    for (uint32_t k = 0; k < n->publish_n; k++) {
        const struct published_port *p = &n->publish[k];

        if (!p->container_port || p->container_port + p->extra_ports > UINT16_MAX ||
            p->port + p->extra_ports > UINT16_MAX)
            return append_error(why, "a published port is a number from 1 to 65535");
        if (p->address.len && !ipv4_parse(&address, p->address))
            return append_error(
                why, "ports are published on IPv4 addresses only, and \"" BYTES_FMT "\" is not one",
                BYTES_ARG(p->address));
        if (!p->port && p->extra_ports > PORT_PUBLISHED_LAST - PORT_PUBLISHED_FIRST)
            return append_error(why,
                                "no range of %u free ports can be chosen; give the host's ports",
                                p->extra_ports + 1u);
        if ((count += p->extra_ports + 1u) > VALIDATE_PUBLISHED_MAX)
            return append_error(why,
                                "it publishes more than %u ports; use the host's network instead",
                                VALIDATE_PUBLISHED_MAX);
        for (uint32_t j = 0; j < k; j++) {
            if (port_overlap(p, &n->publish[j]))
                return append_error(why, "it publishes port %u/%s twice",
                                    port_overlap(p, &n->publish[j]),
                                    port_protocol_name(p->protocol));
        }
    }
    return true;
}

/* Returns a port of `wanted` that `spec` publishes, or uses as a fixed port on the host's network; 0 if there is
 * none. */
static unsigned find_used_port(const struct service_spec *spec, const struct published_port *wanted)
{
    unsigned port = 0;

    for (uint32_t k = 0; k < spec->network.publish_n && !port; k++)
        port = port_overlap(&spec->network.publish[k], wanted);
    for (uint32_t k = 0; k < spec->ports_n && spec->network.mode == NETWORK_MODE_HOST && !port; k++)
        port = wanted->local
                   ? 0
                   : port_overlap(&(struct published_port){.port = spec->ports[k].port}, wanted);
    return port;
}

/* Whether the service published this port before the other service did, and thus keeps it. */
static bool has_older_claim(const struct catalog *c, const struct service_spec *spec,
                            const struct service_spec *other, const struct published_port *p)
{
    const struct service *s = catalog_find_current(c, spec->name),
                         *rival = catalog_find_current(c, other->name);
    const struct published_port *mine = port_claims_find_exact(port_claims_published(c, s), p);
    const struct published_port *theirs = port_claims_find(port_claims_published(c, rival), p);

    return mine && theirs && port_claim_is_older(mine, s, theirs, rival);
}

static bool validate_port_conflicts(const struct catalog *c, const struct service_spec *spec,
                                    const struct service_spec *other, struct buf *why)
{
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        const struct published_port *p = &spec->network.publish[k];
        unsigned port = find_used_port(other, p);

        if (!port || has_older_claim(c, spec, other, p))
            continue;
        append_error(why, "port %u/%s is in use by the service " BYTES_FMT, port,
                     port_protocol_name(p->protocol), BYTES_ARG(other->name));
        if (other->stack.name.len)
            append_error(why, " of the stack " BYTES_FMT, BYTES_ARG(other->stack.name));
        if (spec->stack.name.len && bytes_equal(spec->stack.name, other->stack.name) &&
            !catalog_find(c, spec->name) && catalog_find(c, other->name))
            append_error(why, " (to rename that service, deploy with --remove-orphans)");
        return append_error(why, "; %s",
                            spec_is_private(other) ? "choose another port" : PORT_REMEDY);
    }
    for (uint32_t k = 0; k < other->network.publish_n && !spec_is_private(spec); k++) {
        unsigned port = find_used_port(spec, &other->network.publish[k]);

        if (port)
            return append_error(why,
                                "port %u is published on every host by the service " BYTES_FMT
                                "; choose another port",
                                port, BYTES_ARG(other->name));
    }
    return true;
}

static bool validate_against_others(const struct catalog *c, const struct apply *request,
                                    const struct service_spec *spec, struct buf *why)
{
    bool publishes = spec->network.publish_n > 0;
    const struct service *s;

    for (uint32_t k = 0; k < request->specs_n && publishes; k++) {
        if (!bytes_equal(request->specs[k].name, spec->name) &&
            !validate_port_conflicts(c, spec, &request->specs[k], why))
            return false;
    }
    if (!publishes && !(c->uses_networks && spec->ports_n))
        return true;
    SERVICES_FOREACH(s, c)
    {
        if ((publishes || s->uses_network) && service_exists(c, s) &&
            !validate_is_superseded(c, request, s) &&
            (!validate_port_conflicts(c, spec, target_spec(c, s), why) ||
             (s->transition && !validate_port_conflicts(c, spec, serving_spec(c, s), why))))
            return false;
    }
    return true;
}

bool validate_network(const struct catalog *c, const struct apply *request,
                      const struct service_spec *spec, struct buf *why)
{
    return validate_mode(spec, why) && validate_names(&spec->network, why) &&
           validate_published(&spec->network, why) &&
           validate_against_others(c, request, spec, why);
}

/* The program has no name if its host has not found it in time. */
static bool is_vacated(const struct deployment *d, const struct port_listener *l)
{
    bool may_be_docker = !l->program.len || bytes_starts(l->program, bytes_str("docker")) ||
                         bytes_starts(l->program, bytes_str("rootless"));

    for (uint32_t k = 0; d && may_be_docker && k < d->docker_ports_n; k++) {
        if (d->docker_ports[k] == l->host_port.port)
            return true;
    }
    return false;
}

/* Checks the published ports against the listening sockets that one host reports. Ports that the service already
 * uses in `current` (may be NULL) are exempt. */
static bool validate_against_host(const struct catalog *c, const struct host_subnet *host,
                                  const struct deployment *deployment,
                                  const struct service_spec *spec,
                                  const struct service_spec *current, struct buf *why)
{
    const struct member *member = members_get(c->members, &host->node);
    bool eligible = !member || tags_allow_service(member, spec);

    for (uint32_t k = 0; k < host->row.listeners.items_n; k++) {
        const struct port_listener *l = &host->row.listeners.items[k];
        struct ipv4_text address = ipv4_text(l->host_port.address);
        struct published_port in_use = {.port = l->host_port.port,
                                        .protocol = l->host_port.protocol,
                                        .address = bytes_str(address.s)};

        for (uint32_t j = 0; j < spec->network.publish_n; j++) {
            if ((spec->network.publish[j].local && !eligible) ||
                !port_overlap(&spec->network.publish[j], &in_use) ||
                (current && find_used_port(current, &in_use)) || is_vacated(deployment, l))
                continue;
            return append_error(
                why,
                "port %u/%s is in use by " BYTES_FMT " on host " BYTES_FMT
                "; stop that program, " PORT_REMEDY,
                in_use.port, port_protocol_name(in_use.protocol),
                BYTES_ARG(l->program.len ? l->program : bytes_str("another program")),
                BYTES_ARG(node_name(c, &host->node)));
        }
    }
    return true;
}

bool validate_listeners(const struct catalog *c, const struct state *state,
                        const struct apply *request, struct validate_error *err)
{
    struct arena mem = {0};
    struct host_subnets hosts = {0};
    bool ok = true;

    for (uint32_t k = 0; k < request->specs_n && ok; k++) {
        const struct service_spec *spec = &request->specs[k];

        if (!spec->network.publish_n)
            continue;
        const struct service *s = catalog_find_current(c, spec->name);

        if (!hosts.items) /* Address blocks do not matter here, so any range will do. */
            hosts = host_subnets_read(c, state, RANGE_DEFAULT, &mem);
        for (uint32_t j = 0; j < hosts.count && ok; j++)
            ok = !node_is_alive(c, &hosts.items[j].node) ||
                 validate_against_host(c, &hosts.items[j], request->deployment, spec,
                                       s ? target_spec(c, s) : NULL, &err->text);
        if (!ok)
            err->service = spec->name;
    }
    arena_deinit(&mem);
    return ok;
}
