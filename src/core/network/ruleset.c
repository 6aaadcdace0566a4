#include "core/network/ruleset.h"

#include "core/network/flow_counters.h"
#include "core/network/network_range.h"
#include "core/network/remote_names.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define TABLE "ip " RULESET_TABLE

/* PORT is a port published on all of the host's addresses, and BOUND is a port published on one address. INSIDE is
 * the container's port. */
enum set {
    /* Not sets: chains that pick one of key[0] backends. They come first, because elements refer to them. */
    CHAIN_SERVICE,
    CHAIN_PORT,
    CHAIN_BOUND,
    /* The addresses that each group of containers may reach. */
    SET_MEMBERS,
    /* Groups without access to addresses outside the range. */
    SET_INTERNAL,
    /* Each container's address paired with itself, for hairpin NAT. */
    SET_SELF,
    /* The addresses that each confined service, identified by its socket mark, may reach. */
    SET_CONFINED,
    /* Further addresses that confined services reach only with an entry in SET_CONFINED. */
    SET_GUARDED,
    /* From the address of a host that accepts no direct connection to its address in the tunnel. */
    MAP_TUNNELED,
    /* The reverse, on that host. */
    MAP_INBOUND,
    MAP_REDIRECTS,
    MAP_SERVICES,
    MAP_SERVICE_BACKENDS,
    MAP_PORTS,
    MAP_PORT_BACKENDS,
    MAP_PORT_INSIDE,
    MAP_BOUND,
    MAP_BOUND_BACKENDS,
    MAP_BOUND_INSIDE,
    /* The client tunnel: from a peer's block to its mark, and from that to its address and its conntrack zone. */
    MAP_PEER_MARKS,
    MAP_PEER_GATEWAYS,
    MAP_PEER_ZONES,
    /* The marks of the peers to which new connections take the client tunnel. */
    SET_PEERS_READY,
    /* The addresses of each peer. It would deliver the replies to them to itself. */
    SET_PEER_ADDRESSES,
    SETS
};

/* In `key` and `value`, 'a' is an address and 'n' a number. A set with `chain` maps to that chain. The container's port
 * has a map of its own, because nft 1.0.6 cannot reuse a `typeof` map whose value is a port of any protocol. */
static const struct {
    const char *name, *type, *key, *value, *chain;
} sets[SETS] = {
    [CHAIN_SERVICE] = {.name = "service", .type = "ip daddr"},
    [CHAIN_PORT] = {.name = "port", .type = "meta l4proto . th dport"},
    [CHAIN_BOUND] = {.name = "bound", .type = "ip daddr . meta l4proto . th dport"},
    [SET_MEMBERS] = {.name = "members", .type = "typeof iifgroup . ip daddr", .key = "na"},
    [SET_INTERNAL] = {.name = "internal", .type = "typeof iifgroup", .key = "n"},
    [SET_SELF] = {.name = "self", .type = "type ipv4_addr . ipv4_addr", .key = "aa"},
    [SET_CONFINED] = {.name = "confined", .type = "type mark . ipv4_addr", .key = "na"},
    [SET_GUARDED] = {.name = "guarded", .type = "type ipv4_addr", .key = "a"},
    [MAP_TUNNELED] = {.name = "tunneled",
                      .type = "type ipv4_addr : ipv4_addr",
                      .key = "a",
                      .value = "a"},
    [MAP_INBOUND] = {.name = "inbound",
                     .type = "type ipv4_addr : ipv4_addr",
                     .key = "a",
                     .value = "a"},
    [MAP_REDIRECTS] = {.name = "redirects",
                       .type =
                           "type ipv4_addr . ipv4_addr . inet_service : ipv4_addr . inet_service",
                       .key = "aan",
                       .value = "an"},
    [MAP_SERVICES] = {.name = "services",
                      .type = "type ipv4_addr : verdict",
                      .key = "a",
                      .value = "n",
                      .chain = "service"},
    [MAP_SERVICE_BACKENDS] = {.name = "service_backends",
                              .type = "typeof ip daddr . numgen random mod 1 : ip daddr",
                              .key = "an",
                              .value = "a"},
    [MAP_PORTS] = {.name = "ports",
                   .type = "type inet_proto . inet_service : verdict",
                   .key = "nn",
                   .value = "n",
                   .chain = "port"},
    [MAP_PORT_BACKENDS] = {.name = "port_backends",
                           .type =
                               "typeof meta l4proto . th dport . numgen random mod 1 : ip daddr",
                           .key = "nnn",
                           .value = "a"},
    [MAP_PORT_INSIDE] = {.name = "port_inside",
                         .type = "type inet_proto . inet_service : inet_service",
                         .key = "nn",
                         .value = "n"},
    [MAP_BOUND] = {.name = "bound_ports",
                   .type = "type ipv4_addr . inet_proto . inet_service : verdict",
                   .key = "ann",
                   .value = "n",
                   .chain = "bound"},
    [MAP_BOUND_BACKENDS] =
        {.name = "bound_backends",
         .type = "typeof ip daddr . meta l4proto . th dport . numgen random mod 1 : ip daddr",
         .key = "annn",
         .value = "a"},
    [MAP_BOUND_INSIDE] = {.name = "bound_inside",
                          .type = "type ipv4_addr . inet_proto . inet_service : inet_service",
                          .key = "ann",
                          .value = "n"},
    [MAP_PEER_MARKS] = {.name = "peer_marks",
                        .type = "type ipv4_addr : mark",
                        .key = "a",
                        .value = "n"},
    [MAP_PEER_GATEWAYS] = {.name = "peer_gateways",
                           .type = "type mark : ipv4_addr",
                           .key = "n",
                           .value = "a"},
    [MAP_PEER_ZONES] = {.name = "peer_zones",
                        .type = "typeof meta mark : ct zone",
                        .key = "n",
                        .value = "n"},
    [SET_PEERS_READY] = {.name = "peers_ready", .type = "type mark", .key = "n"},
    [SET_PEER_ADDRESSES] = {.name = "peer_addresses", .type = "type mark . ipv4_addr", .key = "na"},
};

/* In place of a port's number of backends. */
#define BACKENDS_ASLEEP UINT32_MAX

enum { HAS_CLIENT_TUNNEL = 1, HAS_SLEEPING_PORTS = 2, HAS_BUS_GATEWAY = 4 };

struct chain {
    const char *name, *hook, *rules;
};

static const struct chain chains[] = {
    {"vacant", NULL, "ct mark set $vacant accept\n"},
    {"asleep", NULL, "ct mark set $asleep accept\n"},
    /* Resets the former clients of a port without backends before another firewall can drop their packets. */
    {"unserved", "filter hook input priority -11",
     "ct mark { $vacant, $asleep } tcp flags & (syn | rst) == 0 reject with tcp reset\n"
     "ct mark $asleep drop\n"},
    /* DNAT. In all rules, kithv* are the containers' veth interfaces, and kithw* is the WireGuard tunnel. */
    {"translate", NULL,
     "ip daddr $resolver meta l4proto { tcp, udp } th dport 53 dnat to $gateway:$resolver_port\n"
     "dnat to ip saddr . ip daddr . tcp dport map @redirects\n"
     "ip daddr vmap @services\n"
     "fib daddr type != local return\n"
     "ip daddr . meta l4proto . th dport vmap @bound_ports\n"
     "meta l4proto . th dport vmap @ports\n"},
    {"refuse", NULL, "meta l4proto tcp reject with tcp reset\nreject\n"},
    /* Forwarded traffic that is not Kith's. Turning on ip_forward must not make the host a router for others.
     * @closed has the interfaces that did not forward before. */
    {"foreign", NULL,
     "ct state established,related accept\n"
     "ct status dnat accept\n"
     "iifname @closed drop\n"},
    /* The fib rule stops spoofing, which rp_filter does not where all.rp_filter is 2. */
    {"guard", "filter hook prerouting priority raw",
     "iif lo accept\n"
     "ip daddr 127.0.0.0/8 drop\n"
     "iifname != \"kith*\" ip daddr $range drop\n"
     "iifname != \"kith*\" ip saddr $range drop\n"
     "iifname \"kithv*\" fib saddr . iif oif missing drop\n"},
    /* The sender's host checks the destination here; the receiver's host checks the source in `forward`. */
    {"arriving", "nat hook prerouting priority -101",
     "ip saddr $probe accept\n"
     "iifname \"kithv*\" ip daddr $range ip daddr != { $resolver, $mesh } "
     "iifgroup . ip daddr != @members drop\n"
     "iifname \"kithv*\" iifgroup @internal ip daddr != $range drop\n"
     "ip daddr $gateway tcp dport { $private_api_port, $bus_port } drop\n"
     "iifname \"kithv*\" ip daddr $resolver tcp dport 80 dnat to $gateway:$bus_port\n"
     "iifname \"kithv*\" iifgroup != @internal ip daddr $resolver tcp dport $api_port "
     "dnat to $gateway:$private_api_port\n"
     "jump translate\n"
     "iifname \"kithw*\" ip saddr & 0.0.0.255 == 0.0.0.1 tcp dport >= 1024 "
     "dnat to ip daddr map @inbound\n"},
    /* Connections that processes of this host open. Only these reach a host through the tunnel, and never at a system
     * port such as ssh's. */
    {"own", "nat hook output priority -101",
     "meta mark $confined ip daddr $range meta mark . ip daddr != @confined drop\n"
     "meta mark $confined ip daddr @guarded meta mark . ip daddr != @confined drop\n"
     "meta mark != $direct tcp dport >= 1024 dnat to ip daddr map @tunneled\n"
     "jump translate\n"},
    /* Sets RULESET_MARK ($seen). */
    {"vouch", "filter hook prerouting priority filter",
     "ip daddr $range meta mark set meta mark | $seen\n"
     "ip saddr $range meta mark set meta mark | $seen\n"},
    {"forward", "filter hook forward priority filter",
     "iifname != \"kith*\" oifname != \"kith*\" goto foreign\n"
     "tcp flags syn tcp option maxseg size set rt mtu\n"
     "ct state established,related accept\n"
     "ct state invalid drop\n"
     "ip daddr $services goto refuse\n"
     "ip daddr $remote_services goto refuse\n"
     "ct status dnat ct original ip daddr != $range accept\n"
     "iifname \"kithv*\" oifname != \"kithv*\" accept\n"
     "oifname != \"kithv*\" drop\n"
     "oifgroup . ip saddr @members accept\n"
     "iifname \"kithc\" accept\n"
     "iifname \"kithw*\" ip saddr & 0.0.0.255 == 0.0.0.1 accept\n"
     "iifname \"kithw*\" ip daddr $probe udp dport $probe_port accept\n"
     "drop\n"},
    /* Counts what `forward` has accepted. The source of the replies is the container behind a service address. */
    {"accounting", "filter hook forward priority 1",
     "ct original ip saddr & 255.255.255.0 == $block ct reply ip saddr $range "
     "ct original ip saddr != $probe ct original ip saddr != $gateway "
     "update @" RULESET_FLOWS " { ct original ip saddr . ct reply ip saddr counter }\n"},
    /* Replies to PATH_PROBE_TUNNEL before another firewall can drop it. */
    {"probed", "filter hook input priority -10",
     "ip daddr $gateway udp dport $probe_port reject\n"},
    /* glibc and Go give up at a closed port. Without the ICMP error they retry, which bridges a gap in DNS. */
    {"output", "filter hook output priority filter",
     "ct state new ip daddr $services goto refuse\n"
     "icmp type destination-unreachable ct original ip daddr $resolver drop\n"},
    /* Other hosts accept only this host's block, so clients outside the client tunnel appear as the gateway. */
    {"leaving", "nat hook postrouting priority srcnat",
     "ip saddr $range oifname != \"kith*\" oif != lo masquerade\n"
     "ip saddr . ip daddr @self snat to $gateway\n"
     "oifname \"kithw*\" ct original ip daddr != $range snat to $gateway\n"
     "oifname \"kith*\" ip saddr != $range fib saddr type local snat to $gateway\n"},
};

static const struct chain sleeping_chain = {
    "waking", "filter hook input priority -12",
    "ct mark != $asleep accept\n"
    "tcp flags & (syn | ack) != syn accept\n"
    "limit rate 1000/second burst 1000 packets log group " PORT_TEXT(RULESET_LOG_GROUP) "\n"};

/* While the bus's gateway starts, its port is closed. A client that gets no reset repeats its SYN, and so waits. */
static const struct chain bus_gateway_chain = {
    "awaiting_bus", "filter hook output priority raw",
    "ip saddr $gateway tcp sport $bus_port tcp flags & (rst | ack) == rst | ack tcp sequence 0 drop\n"};

/* kithc is the client tunnel. A packet keeps its mark when it is wrapped or unwrapped. */
static const struct chain client_tunnel_chains[] = {
    /* Marks the packets that take the tunnel: replies to a client that came through it, and those of a client whose
     * address was not translated. The first packet decides that. */
    {"steer", NULL,
     "ct direction reply ct mark $peers meta mark set ct mark accept\n"
     "ct direction original ct status dnat ct reply ip daddr != $range "
     "meta mark set ip daddr & 255.255.255.0 map @peer_marks\n"
     "meta mark != $peers accept\n"
     "ct status & (dnat | confirmed) != dnat accept\n"
     "meta mark @peers_ready meta mark . ip saddr != @peer_addresses fib saddr type != local accept\n"
     "meta mark set $seen\n"},
    {"steer_arriving", "filter hook prerouting priority 1", "iifname != \"kithc\" goto steer\n"},
    /* With net.ipv4.fwmark_reflect, an ICMP error has the mark of the packet that went the other way. */
    {"steer_own", "route hook output priority 1",
     "ip protocol icmp meta mark $peers meta mark set 0\n"
     "ip protocol != icmp ct direction original fib saddr type local accept\n"
     "goto steer\n"},
    /* A program that could send outer packets could forge clients. */
    {"wrap", "route hook output priority raw",
     "ip daddr $any_peer udp dport $vxlan_port ip daddr set meta mark map @peer_gateways "
     "meta mark set 0 notrack accept\n"
     "ip daddr $range ip daddr & 0.0.0.255 == 0.0.0.1 udp dport $vxlan_port drop\n"},
    /* WireGuard has verified the source. */
    {"unwrap", "filter hook input priority -9",
     "iifname \"kithc\" ct state != related drop\n"
     "iifname \"kithw*\" ip saddr & 0.0.0.255 == 0.0.0.1 ip daddr $gateway udp dport $vxlan_port "
     "meta mark set ip saddr & 255.255.255.0 map @peer_marks accept\n"
     "udp dport $vxlan_port drop\n"},
    /* A client can use one source port towards two hosts. The zone keeps these connections apart. */
    {"unwrapped", "filter hook prerouting priority -299",
     "iifname \"kithw*\" ip daddr $gateway udp dport $vxlan_port notrack\n"
     "iifname != \"kithc\" accept\n"
     "meta mark != $peers drop\n"
     "ip daddr $range ip daddr != $gateway ct original zone set meta mark map @peer_zones\n"},
    /* Apart from probes, only clients from outside the range open connections, and only to containers. */
    {"remember", "filter hook prerouting priority -199",
     "iifname != \"kithc\" accept\n"
     "ct state != new accept\n"
     "ip daddr & 255.255.255.0 != $block drop\n"
     "ip daddr $gateway udp dport $probe_port ct mark set meta mark accept\n"
     "ip saddr != $range ip daddr != $gateway ct mark set meta mark accept\n"
     "drop\n"},
};

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

struct ruleset_element {
    uint32_t set, key[4], value[2];
};

/* ---- from a plan ---- */

static void add_element(struct buf *all, struct ruleset_element e)
{
    buf_append(all, &e, sizeof(e));
}

static void add_service(struct buf *all, const struct plan_service *s)
{
    if (!s->backends_n)
        return;
    add_element(all, (struct ruleset_element){CHAIN_SERVICE, {s->backends_n}, {0}});
    add_element(all, (struct ruleset_element){MAP_SERVICES, {s->address}, {s->backends_n}});
    for (uint32_t i = 0; i < s->backends_n; i++)
        add_element(
            all, (struct ruleset_element){MAP_SERVICE_BACKENDS, {s->address, i}, {s->backends[i]}});
}

static void add_port(struct buf *all, const struct plan_port *p)
{
    uint32_t protocol = p->host_port.protocol == PORT_PROTOCOL_UDP ? 17 : 6,
             port = p->host_port.port;
    uint32_t address = p->host_port.address, n = p->asleep ? BACKENDS_ASLEEP : p->backends_n;

    add_element(all, address ? (struct ruleset_element){MAP_BOUND, {address, protocol, port}, {n}}
                             : (struct ruleset_element){MAP_PORTS, {protocol, port}, {n}});
    if (!n || p->asleep)
        return;
    add_element(all, (struct ruleset_element){address ? CHAIN_BOUND : CHAIN_PORT, {n}, {0}});
    add_element(all, address ? (struct ruleset_element){MAP_BOUND_INSIDE,
                                                        {address, protocol, port},
                                                        {p->container_port}}
                             : (struct ruleset_element){
                                   MAP_PORT_INSIDE, {protocol, port}, {p->container_port}});
    for (uint32_t i = 0; i < n; i++)
        add_element(all, address ? (struct ruleset_element){MAP_BOUND_BACKENDS,
                                                            {address, protocol, port, i},
                                                            {p->backends[i]}}
                                 : (struct ruleset_element){
                                       MAP_PORT_BACKENDS, {protocol, port, i}, {p->backends[i]}});
}

static int compare_numbers(const uint32_t *a, const uint32_t *b, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (a[i] != b[i])
            return a[i] < b[i] ? -1 : 1;
    }
    return 0;
}

static int compare_keys(const struct ruleset_element *a, const struct ruleset_element *b)
{
    int order = compare_numbers(&a->set, &b->set, 1);

    return order ? order : compare_numbers(a->key, b->key, COUNT(a->key));
}

static int compare_elements(const void *a, const void *b)
{
    const struct ruleset_element *x = a, *y = b;
    int order = compare_keys(x, y);

    return order ? order : compare_numbers(x->value, y->value, COUNT(x->value));
}

static void add_tunneled_hosts(struct buf *all, const struct network_plan *p)
{
    uint32_t address;

    for (uint32_t i = 0; i < p->peers_n; i++) {
        if (p->peers[i].tunneled && ipv4_parse(&address, p->peers[i].host))
            add_element(all, (struct ruleset_element){
                                 MAP_TUNNELED, {address}, {block_gateway(p->peers[i].block)}});
    }
    if (p->inbound_address)
        add_element(all, (struct ruleset_element){
                             MAP_INBOUND, {block_gateway(p->block)}, {p->inbound_address}});
}

static void add_client_tunnel_peer(struct buf *all, const struct tunnel_peer *peer)
{
    uint32_t index = ruleset_peer_index(peer->block), mark = RULESET_PEER | index;

    if (!peer->host_addresses_n) /* without the chain `wrap`, it lets any program send outer packets */
        return;
    add_element(all, (struct ruleset_element){MAP_PEER_MARKS, {peer->block}, {mark}});
    add_element(all,
                (struct ruleset_element){MAP_PEER_GATEWAYS, {mark}, {block_gateway(peer->block)}});
    add_element(all, (struct ruleset_element){MAP_PEER_ZONES, {mark}, {index + 1}});
    if (!peer->keeps_clients)
        return;
    add_element(all, (struct ruleset_element){SET_PEERS_READY, {mark}, {0}});
    for (uint32_t i = 0; i < peer->host_addresses_n; i++)
        add_element(all, (struct ruleset_element){
                             SET_PEER_ADDRESSES, {mark, peer->host_addresses[i]}, {0}});
}

static uint32_t find_features(const struct network_plan *p)
{
    uint32_t features = p->client_tunnel ? HAS_CLIENT_TUNNEL : 0;

    features |= p->bus_gateway ? HAS_BUS_GATEWAY : 0;
    for (uint32_t i = 0; i < p->ports_n; i++)
        features |= p->ports[i].asleep ? HAS_SLEEPING_PORTS : 0;
    return features;
}

void ruleset_make(struct ruleset *r, const struct network_plan *p)
{
    struct buf all = {0};

    for (uint32_t i = 0; i < p->members_n; i++)
        add_element(&all, (struct ruleset_element){
                              SET_MEMBERS, {p->members[i].group, p->members[i].address}, {0}});
    for (uint32_t i = 0; i < p->confined_n; i++)
        add_element(&all, (struct ruleset_element){
                              SET_CONFINED, {p->confined[i].group, p->confined[i].address}, {0}});
    for (uint32_t i = 0; i < p->guarded_n; i++)
        add_element(&all, (struct ruleset_element){SET_GUARDED, {p->guarded[i]}, {0}});
    for (uint32_t i = 0; i < p->containers_n; i++) {
        const struct plan_container *c = &p->containers[i];

        add_element(&all, (struct ruleset_element){SET_SELF, {c->address, c->address}, {0}});
        if (c->internal)
            add_element(&all, (struct ruleset_element){SET_INTERNAL, {c->group}, {0}});
    }
    for (uint32_t i = 0; i < p->redirects_n; i++) {
        const struct plan_redirect *d = &p->redirects[i];

        add_element(&all, (struct ruleset_element){
                              MAP_REDIRECTS, {d->from, d->address, d->port}, {d->to, d->to_port}});
    }
    for (uint32_t i = 0; i < p->services_n; i++)
        add_service(&all, &p->services[i]);
    for (uint32_t i = 0; i < p->ports_n; i++)
        add_port(&all, &p->ports[i]);
    add_tunneled_hosts(&all, p);
    for (uint32_t i = 0; p->client_tunnel && i < p->peers_n; i++)
        add_client_tunnel_peer(&all, &p->peers[i]);
    ruleset_deinit(r);
    *r = (struct ruleset){.range = p->range,
                          .block = p->block,
                          .features = find_features(p),
                          .elements = (void *)all.data};
    size_t n = all.len / sizeof(*r->elements);

    if (n > 1)
        qsort(r->elements, n, sizeof(*r->elements), compare_elements);
    for (size_t i = 0; i < n; i++) {
        if (!r->elements_n || compare_keys(&r->elements[r->elements_n - 1], &r->elements[i]))
            r->elements[r->elements_n++] = r->elements[i];
    }
}

void ruleset_deinit(struct ruleset *r)
{
    mem_free(r->elements);
    *r = (struct ruleset){0};
}

/* ---- as text ---- */

static bool is_chain(uint32_t set)
{
    return set <= CHAIN_BOUND;
}

static void write_tuple(struct buf *out, const char *kinds, const uint32_t *numbers)
{
    for (size_t i = 0; kinds[i]; i++) {
        buf_str(out, i ? " . " : "");
        if (kinds[i] == 'a')
            buf_str(out, ipv4_text(numbers[i]).s);
        else
            buf_printf(out, "%u", (unsigned)numbers[i]);
    }
}

static void write_declaration(struct buf *out, uint32_t set)
{
    buf_printf(out, "add %s " TABLE " %s { %s; }\n", sets[set].value ? "map" : "set",
               sets[set].name, sets[set].type);
}

static void write_pick_chain(struct buf *out, const struct ruleset_element *e)
{
    static const enum set maps[] = {MAP_SERVICE_BACKENDS, MAP_PORT_BACKENDS, MAP_BOUND_BACKENDS};
    const char *name = sets[e->set].name;
    unsigned n = e->key[0];

    buf_printf(out, "add chain " TABLE " %s%u\nflush chain " TABLE " %s%u\n", name, n, name, n);
    buf_printf(out, "add rule " TABLE " %s%u dnat to %s . numgen random mod %u map @%s", name, n,
               sets[e->set].type, n, sets[maps[e->set]].name);
    if (e->set != CHAIN_SERVICE)
        buf_printf(out, " : %s map @%s_inside", sets[e->set].type, name);
    buf_byte(out, '\n');
}

/* Joins consecutive elements of one set into one command, which nft parses faster. */
struct writer {
    struct buf *out;
    bool adds;
    uint32_t open_set; /* the set of the unfinished command; SETS: none */
};

static void finish_command(struct writer *w)
{
    if (w->open_set != SETS)
        buf_str(w->out, " }\n");
    w->open_set = SETS;
}

static void write_element(struct writer *w, const struct ruleset_element *e)
{
    if (w->open_set != e->set)
        finish_command(w);
    if (is_chain(e->set)) { /* an unused chain is harmless, so chains are never deleted */
        if (w->adds)
            write_pick_chain(w->out, e);
        return;
    }
    if (w->open_set == SETS)
        buf_printf(w->out, "%s element " TABLE " %s { ", w->adds ? "add" : "delete",
                   sets[e->set].name);
    else
        buf_str(w->out, ", ");
    w->open_set = e->set;
    write_tuple(w->out, sets[e->set].key, e->key);
    if (!w->adds || !sets[e->set].value)
        return;
    buf_str(w->out, " : ");
    if (sets[e->set].chain && (!e->value[0] || e->value[0] == BACKENDS_ASLEEP)) {
        buf_str(w->out, e->value[0] ? "goto asleep" : "goto vacant");
        return;
    }
    if (sets[e->set].chain)
        buf_printf(w->out, "goto %s", sets[e->set].chain);
    write_tuple(w->out, sets[e->set].value, e->value);
}

/* Adds or deletes the elements of `r` that `other` lacks. */
static void write_missing(struct buf *out, const struct ruleset *r, const struct ruleset *other,
                          bool adds)
{
    struct writer w = {out, adds, SETS};
    uint32_t k = 0;

    for (uint32_t i = 0; i < r->elements_n; i++) {
        while (k < other->elements_n && compare_elements(&other->elements[k], &r->elements[i]) < 0)
            k++;
        if (k == other->elements_n || compare_elements(&other->elements[k], &r->elements[i]))
            write_element(&w, &r->elements[i]);
    }
    finish_command(&w);
}

void ruleset_write_change(struct buf *out, const struct ruleset *from, const struct ruleset *to)
{
    write_missing(out, from, to, /* adds= */ false);
    write_missing(out, to, from, /* adds= */ true);
}

static void write_variables(struct buf *out, const struct ruleset *r)
{
    buf_printf(out, "define range = %s/%u\n", ipv4_text(r->range.base).s, r->range.bits);
    buf_printf(out, "define services = %s/%u\n", ipv4_text(range_service_address(r->range, 0)).s,
               r->range.bits + 2u);
    buf_printf(out, "define remote_services = %s/%u\n", ipv4_text(REMOTE_NAMES_BASE).s,
               REMOTE_NAMES_BITS);
    buf_printf(out, "define resolver = %s\n", ipv4_text(range_resolver(r->range)).s);
    buf_printf(out, "define mesh = %s\n", ipv4_text(range_mesh(r->range)).s);
    buf_printf(out, "define gateway = %s\n", ipv4_text(block_gateway(r->block)).s);
    buf_printf(out, "define probe = %s\n", ipv4_text(block_probe_address(r->block)).s);
    buf_printf(out, "define probe_port = %d\ndefine direct = %u\n", RULESET_PROBE_PORT,
               RULESET_DIRECT);
    buf_printf(out, "define confined = %u-%u\n", RULESET_CONFINED, RULESET_CONFINED_LAST);
    buf_printf(out, "define resolver_port = %d\ndefine seen = %u\n", PORT_RESOLVER, RULESET_MARK);
    buf_printf(out, "define api_port = %d\ndefine private_api_port = %d\n", PORT_HTTP_API,
               PORT_PRIVATE_API);
    buf_printf(out, "define bus_port = %d\n", PORT_BUS_GATEWAY);
    buf_printf(out, "define vacant = %u\ndefine asleep = %u\n", RULESET_VACANT, RULESET_ASLEEP);
    buf_printf(out, "define peers = %u-%u\n", RULESET_PEER, RULESET_PEER + RULESET_PEERS_MAX - 1);
    buf_printf(out, "define any_peer = %s\n", ipv4_text(range_service_address(r->range, 0)).s);
    buf_printf(out, "define block = %s\ndefine vxlan_port = %d\n", ipv4_text(r->block).s,
               PORT_VXLAN);
}

static void write_chains(struct buf *out, const struct chain *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct bytes rest = bytes_str(list[i].rules);

        buf_printf(out, "add chain " TABLE " %s", list[i].name);
        if (list[i].hook)
            buf_printf(out, " { type %s; }", list[i].hook);
        buf_byte(out, '\n');
        while (rest.len) {
            size_t len =
                (size_t)((const uint8_t *)memchr(rest.data, '\n', rest.len) - rest.data) + 1;

            buf_printf(out, "add rule " TABLE " %s %.*s", list[i].name, (int)len,
                       (const char *)rest.data);
            rest = bytes_of(rest.data + len, rest.len - len);
        }
    }
}

void ruleset_write_closed(struct buf *out, const char *table, const struct bytes *links, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        /* nft cannot quote these two characters. */
        if (links[i].len && !memchr(links[i].data, '"', links[i].len) &&
            !memchr(links[i].data, '*', links[i].len))
            buf_printf(out, "add element %s closed { \"" BYTES_FMT "\" }\n", table,
                       BYTES_ARG(links[i]));
    }
}

void ruleset_write(struct buf *out, const struct ruleset *r, const struct bytes *no_forward,
                   uint32_t no_forward_n, bool recreate)
{
    write_variables(out, r);
    buf_str(out, "add table " TABLE "\n");
    buf_str(out,
            recreate ? "delete table " TABLE "\nadd table " TABLE "\n" : "flush table " TABLE "\n");
    buf_str(out, "add set " TABLE " closed { type ifname; }\nflush set " TABLE " closed\n");
    buf_str(out, "add set " TABLE " " RULESET_FLOWS
                 " { type ipv4_addr . ipv4_addr; flags dynamic, timeout; "
                 "timeout " FLOW_COUNTERS_TIMEOUT "; size " FLOW_COUNTERS_MAX
                 "; }\nflush set " TABLE " " RULESET_FLOWS "\n");
    for (uint32_t set = SET_MEMBERS; set < SETS; set++) {
        write_declaration(out, set);
        buf_printf(out, "flush %s " TABLE " %s\n", sets[set].value ? "map" : "set", sets[set].name);
    }
    write_chains(out, chains, COUNT(chains));
    if (r->features & HAS_SLEEPING_PORTS)
        write_chains(out, &sleeping_chain, 1);
    if (r->features & HAS_BUS_GATEWAY)
        write_chains(out, &bus_gateway_chain, 1);
    if (r->features & HAS_CLIENT_TUNNEL)
        write_chains(out, client_tunnel_chains, COUNT(client_tunnel_chains));
    ruleset_write_closed(out, TABLE, no_forward, no_forward_n);
    write_missing(out, r, &(struct ruleset){0}, /* adds= */ true);
}
