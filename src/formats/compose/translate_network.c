/* Networks, names and ports. */
#include "formats/compose/translation.h"

#include "formats/compose/short_syntax.h"
#include "lib/base/ascii.h"

#include <stdlib.h>
#include <string.h>

#define UNPUBLISHED (-1)

/* ---- networks and names ---- */

static void check_network(struct translation *t, const struct tree *network)
{
    const struct tree *driver = tree_get(network, "driver");
    const struct tree *ipam = tree_find(network, "ipam.driver");

    if (driver && strcmp(driver->text, "bridge") != 0 && strcmp(driver->text, "overlay") != 0)
        translation_refuse(t, driver, "networks.driver",
                           "use bridge or overlay, or network_mode: host");
    if (ipam && strcmp(ipam->text, "default") != 0)
        translation_refuse(t, ipam, "networks.ipam.driver", "Kith assigns the addresses");
    if (tree_is(network, "enable_ipv4", "false"))
        translation_refuse(t, tree_get(network, "enable_ipv4"), "networks.enable_ipv4",
                           "private networks have IPv4 only");
}

/* Among several networks, `true` wins over `false`, and that over the default. */
static void translate_ipv6(struct translation *t, const struct tree *network)
{
    struct network_spec *spec = &t->spec->network;

    if (tree_is_true(network, "enable_ipv6") && !spec->ipv6)
        translation_note(
            t,
            "enable_ipv6 applies to published TCP ports and outgoing connections; containers reach each other over IPv4");
    spec->ipv6 |= tree_is_true(network, "enable_ipv6");
    spec->no_ipv6 = !spec->ipv6 && (spec->no_ipv6 || tree_is(network, "enable_ipv6", "false"));
}

static struct network_use translate_attachment(struct translation *t, const struct tree *attachment)
{
    const struct tree *network = tree_get(tree_get(t->project->model, "networks"), attachment->key);
    const struct tree *given = tree_get(attachment, "aliases"), *item;
    struct bytes *aliases = arena_array(t->mem, tree_count(given) + 2, sizeof(*aliases));
    struct network_use use = {.name = bytes_str(tree_text(network, "name")),
                              .aliases = aliases,
                              .internal = tree_is_true(network, "internal"),
                              .external = tree_is_true(network, "external")};

    check_network(t, network);
    translate_ipv6(t, network);
    TREE_EACH (item, given)
        aliases[use.aliases_n++] = bytes_str(item->text);
    if (tree_get(t->service, "container_name"))
        aliases[use.aliases_n++] = bytes_str(tree_text(t->service, "container_name"));
    if (tree_get(t->service, "hostname"))
        aliases[use.aliases_n++] = bytes_str(tree_text(t->service, "hostname"));
    return use;
}

static void share_namespace(struct translation *t, const char *service)
{
    struct affinity_rule *with = arena_alloc(t->mem, sizeof(*with));

    t->spec->network.mode = NETWORK_MODE_SERVICE;
    t->spec->network.service = translation_full_name(t, service);
    *with = (struct affinity_rule){AFFINITY_KIND_WITH, t->spec->network.service};
    t->spec->affinity = with;
    t->spec->affinity_n = 1;
}

static void translate_mode(struct translation *t, struct network_spec *network)
{
    const struct tree *mode = tree_get(t->service, "network_mode");
    const struct tree *all = tree_get(t->service, "networks"), *item;
    struct network_use *uses = arena_array(t->mem, tree_count(all), sizeof(*uses));

    network->mode = NETWORK_MODE_PRIVATE;
    network->networks = uses;
    TREE_EACH (item, all)
        uses[network->networks_n++] = translate_attachment(t, item);
    if (!mode || strcmp(mode->text, "bridge") == 0 || strcmp(mode->text, "default") == 0)
        return;
    if (strcmp(mode->text, "host") == 0)
        network->mode = NETWORK_MODE_HOST;
    else if (strcmp(mode->text, "none") == 0)
        network->mode = NETWORK_MODE_NONE;
    else if (strncmp(mode->text, "service:", 8) == 0)
        share_namespace(t, mode->text + 8);
    else
        translation_refuse(t, mode, "network_mode", "use host, none, bridge or service:NAME");
}

static void translate_names(struct translation *t, struct network_spec *network)
{
    static const struct bytes root_domain = {(const uint8_t *)".", 1};
    const struct tree *all = tree_get(t->service, "links"), *item;
    const struct tree *extra = tree_get(t->service, "extra_hosts");
    struct pair *links = arena_array(t->mem, tree_count(all), sizeof(*links));
    struct pair *hosts = arena_array(t->mem, tree_count(extra), sizeof(*hosts));

    network->links = links;
    TREE_EACH (item, all) {
        size_t len = strcspn(item->text, ":");

        if (item->text[len])
            links[network->links_n++] = (struct pair){
                bytes_str(item->text + len + 1),
                translation_full_name(t, arena_str(t->mem, bytes_of(item->text, len)))};
    }
    t->spec->container.extra_hosts = hosts;
    TREE_EACH (item, extra) {
        size_t len = strcspn(item->text, "=");

        if (strcmp(item->text + len, "=host-gateway") == 0)
            translation_note_item(
                t, bytes_of(item->text, len),
                "this name reaches only the replica's own host; a placement constraint chooses it");
        hosts[t->spec->container.extra_hosts_n++] = (struct pair){
            bytes_of(item->text, len), compose_escape(t->mem, bytes_str(item->text + len + 1))};
    }
    network->dns = translation_texts(t->mem, tree_get(t->service, "dns"), &network->dns_n);
    network->dns_search =
        translation_texts(t->mem, tree_get(t->service, "dns_search"), &network->dns_search_n);
    if (network->dns_search_n == 1 && !network->dns_search[0].len) /* "." means no search domain */
        network->dns_search = &root_domain;
    network->dns_options =
        translation_texts(t->mem, tree_get(t->service, "dns_opt"), &network->dns_options_n);
}

/* ---- published ports ---- */

/* Applies --publish, where OLD=NEW wins over a rule for all ports. Returns a port, 0 for any free port, or
 * UNPUBLISHED. */
static long remap_port(struct translation *t, uint32_t port)
{
    long result = port;

    for (uint32_t i = 0; i < t->options->publish.count; i++) {
        const char *rule = t->options->publish.items[i];
        char *end;
        long number = strtol(rule, &end, 10);

        if (*rule == '+' && !*end && number <= UINT16_MAX) {
            t->remapped[i] = true;
            result = port ? port + number : 0;
        } else if (strcmp(rule, "auto") == 0 || strcmp(rule, "none") == 0) {
            result = *rule == 'a' ? 0 : UNPUBLISHED;
        } else if (port && number == port && *end == '=' && ascii_is_digit(end[1])) {
            number = strtol(end + 1, &end, 10);
            t->remapped[i] |= !*end;
            return number;
        }
    }
    return result;
}

/* Returns false if the port is invalid or not published. */
static bool read_port(struct translation *t, const struct tree *item, struct published_port *ret)
{
    const char *published = tree_text(item, "published"), *address = tree_text(item, "host_ip");
    int64_t target = tree_int(item, "target", 0);
    uint32_t first = 0, last = 0;
    bool valid = !*published || short_syntax_parse_ports(published, &first, &last);
    long port = remap_port(t, first);

    if (!valid || target < 1 || target > UINT16_MAX || port > UINT16_MAX) {
        compose_error(t->c, item->at, "ports: a port is a number from 1 to 65535");
        return false;
    }
    if (!tree_is(item, "protocol", "tcp") && !tree_is(item, "protocol", "udp")) {
        translation_refuse(t, item, "ports.protocol", "use tcp or udp");
        return false;
    }
    if (first != last)
        translation_note(t, "of the ports %s the first is published, for all replicas", published);
    *ret = (struct published_port){.container_port = (uint16_t)target,
                                   .port = (uint16_t)port,
                                   .protocol = tree_is(item, "protocol", "udp") ? PORT_PROTOCOL_UDP
                                                                                : PORT_PROTOCOL_TCP,
                                   .address = bytes_str(address),
                                   .local = tree_is(item, "mode", "host")};
    return port != UNPUBLISHED;
}

/* Whether `p` directly follows `range`. */
static bool extends_range(const struct published_port *range, const struct published_port *p)
{
    return range->port && p->port == range->port + range->extra_ports + 1 &&
           p->container_port == range->container_port + range->extra_ports + 1 &&
           p->protocol == range->protocol && p->local == range->local &&
           bytes_equal(p->address, range->address);
}

static void translate_published(struct translation *t, struct network_spec *network)
{
    const struct tree *all = tree_get(t->service, "ports"), *item;
    struct published_port *ports = arena_array(t->mem, tree_count(all), sizeof(*ports));
    uint32_t n = 0;

    if (all && network->mode == NETWORK_MODE_SERVICE)
        compose_error(t->c, all->key_at,
                      "publish these ports in the service whose network it shares");
    else if (all && network->mode != NETWORK_MODE_PRIVATE)
        translation_note(t, "ports has no effect with this network_mode, as in Docker");
    if (network->mode != NETWORK_MODE_PRIVATE)
        return;
    TREE_EACH (item, all) {
        if (!read_port(t, item, &ports[n]))
            continue;
        if (n && extends_range(&ports[n - 1], &ports[n]))
            ports[n - 1].extra_ports++;
        else
            n++;
    }
    network->publish = ports;
    network->publish_n = n;
}

/* ---- named ports ---- */

/* Every port is reachable within a network. Only lookups, the mesh and the ingress need names for them. */
static void add_named_port(struct translation *t, struct port_spec *ports, const char *text)
{
    char *end;
    unsigned long number = strtoul(text, &end, 10);
    uint32_t *n = &t->spec->ports_n;

    if (!number || number > UINT16_MAX || (*end && strcmp(end, "/tcp") != 0) ||
        *n == SERVICE_SPEC_PORTS_MAX_ITEMS)
        return;
    for (uint32_t i = 0; i < *n; i++) {
        if (ports[i].container_port == number)
            return;
    }
    ports[(*n)++] = (struct port_spec){.name = bytes_str(arena_printf(t->mem, "p%lu", number)),
                                       .container_port = (uint16_t)number};
}

static bool is_image_unknown(const struct translation *t)
{
    return !t->image || bytes_equal_str(t->image->digest, COMPOSE_UNBUILT);
}

/* The image may expose the ports that routes name, so they are checked only once it is known. */
static void assume_route_ports(struct translation *t, struct port_spec *ports)
{
    const struct tree *ingress = tree_find(t->service, "x-kith.ingress"), *route;

    if (ingress && ingress->kind == TREE_MAP)
        add_named_port(t, ports, tree_text(ingress, "port"));
    TREE_EACH (route, ingress && ingress->kind == TREE_LIST ? ingress : NULL)
        add_named_port(t, ports, tree_text(route, "port"));
}

/* Traefik's default is the lowest port, which may be one of the image. See traefik.h. */
static void choose_route_ports(struct translation *t, struct port_spec *ports)
{
    struct tree *service = tree_copy(t->c, t->service), *route;

    TREE_EACH (route, tree_find(service, "x-kith.ingress")) {
        const struct tree *port = tree_get(route, "port");
        unsigned lowest = UINT16_MAX;

        if (!port || port->kind != TREE_NULL)
            continue;
        /* A placeholder, so that the route is validated before the image is known. */
        if (!t->spec->ports_n && is_image_unknown(t))
            add_named_port(t, ports, "80");
        if (!t->spec->ports_n)
            compose_error(
                t->c, port->at,
                "%s exposes no port: add the label traefik.http.services.NAME.loadbalancer.server.port",
                service->key);
        for (uint32_t i = 0; i < t->spec->ports_n; i++)
            lowest = ports[i].container_port < lowest ? ports[i].container_port : lowest;
        tree_put(t->c, route, "port", TREE_INT, arena_printf(t->mem, "%u", lowest));
    }
    t->service = service;
}

/* The port of a path needs no `expose`. `key` is that of functions or queues. */
static void add_handler_ports(struct translation *t, struct port_spec *ports, const char *key)
{
    const struct tree *handler;

    TREE_EACH (handler, tree_find(t->service, key))
        add_named_port(t, ports, tree_text(handler, "port"));
    TREE_EACH (handler, tree_find(t->service, key)) {
        if (!t->spec->ports_n && is_image_unknown(t) && tree_get(handler, "path"))
            add_named_port(t, ports, "80"); /* a placeholder, as in choose_route_ports() */
    }
}

static void translate_named_ports(struct translation *t)
{
    struct port_spec *ports = arena_array(t->mem, SERVICE_SPEC_PORTS_MAX_ITEMS, sizeof(*ports));
    const struct tree *item;

    t->spec->ports = ports;
    TREE_EACH (item, tree_get(t->service, "ports")) {
        if (tree_is(item, "protocol", "tcp"))
            add_named_port(t, ports, tree_text(item, "target"));
    }
    TREE_EACH (item, tree_get(t->service, "expose"))
        add_named_port(t, ports, item->text);
    for (uint32_t i = 0; t->image && i < t->image->ports_n; i++)
        add_named_port(t, ports, arena_str(t->mem, t->image->ports[i]));
    if (tree_find(t->project->model, "x-kith.traefik"))
        choose_route_ports(t, ports);
    if (is_image_unknown(t))
        assume_route_ports(t, ports);
    add_handler_ports(t, ports, "x-kith.functions");
    add_handler_ports(t, ports, "x-kith.queues");
}

void translate_network(struct translation *t)
{
    struct network_spec *network = &t->spec->network;

    translate_mode(t, network);
    translate_names(t, network);
    translate_published(t, network);
    if (network->mode == NETWORK_MODE_PRIVATE)
        translate_named_ports(t);
}
