#include "daemon/network/client_tunnel.h"

#include <arpa/inet.h>
#include <net/if.h>

#include "core/network/network_range.h"
#include "core/network/path_check.h"
#include "daemon/network/path_prober.h"
#include "daemon/network/routing.h"
#include "lib/base/default_ports.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "workload/runtime/netdev.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/fib_rules.h>
#include <linux/lwtunnel.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define LINK           NETDEV_PREFIX "c"
#define TABLE          5491u
#define OVERHEAD       50u /* 36 bytes, but older kernels also reserve room for an Ethernet header */
#define FIRST_REPLY_US (200 * KITH_MS)

/* Outer packets and those from the link have the mark too, but skip RULE_MARKED. rp_filter looks up the reverse path
 * with the links exchanged, so it agrees. */
enum rule { RULE_OUTER = 86, RULE_UNWRAPPED, RULE_MARKED, RULE_END };

/* ---- the link ---- */

static int finish_request(struct netlink *n)
{
    int error = netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);

    return error == EEXIST ? 0 : error;
}

static int add_link(struct netlink *n)
{
    netdev_begin(n, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, LINK);
    size_t info = netlink_nest(n, IFLA_LINKINFO);

    netlink_put_str(n, IFLA_INFO_KIND, "vxlan");
    size_t data = netlink_nest(n, IFLA_INFO_DATA);

    netlink_put(n, IFLA_VXLAN_COLLECT_METADATA, &(uint8_t){1}, 1);
    netlink_put(n, IFLA_VXLAN_LEARNING, &(uint8_t){0}, 1);
    netlink_put(n, IFLA_VXLAN_GPE, "", 0);
    netlink_put(n, IFLA_VXLAN_PORT, &(uint16_t){htons(PORT_VXLAN)}, sizeof(uint16_t));
    netlink_nest_end(n, data);
    netlink_nest_end(n, info);
    return finish_request(n);
}

static int change_rule(struct netlink *n, struct network_range range, enum rule priority, bool add)
{
    struct fib_rule_hdr rule = {.family = AF_INET,
                                .dst_len = priority == RULE_OUTER ? 32 : 0,
                                .action = priority < RULE_MARKED    ? FR_ACT_GOTO
                                          : priority == RULE_MARKED ? FR_ACT_TO_TBL
                                                                    : FR_ACT_NOP};

    netlink_begin(n, add ? RTM_NEWRULE : RTM_DELRULE, add ? NLM_F_CREATE | NLM_F_EXCL : 0, &rule,
                  sizeof rule);
    netlink_put_u32(n, FRA_PRIORITY, priority);
    netlink_put(n, FRA_PROTOCOL, &(uint8_t){RTPROT_KERNEL}, 1); /* systemd-networkd keeps these */
    if (priority < RULE_MARKED)
        netlink_put_u32(n, FRA_GOTO, RULE_END);
    if (priority == RULE_OUTER) {
        netlink_put_ipv4(n, FRA_DST, range_service_address(range, 0));
    } else if (priority == RULE_UNWRAPPED) {
        netlink_put_str(n, FRA_IIFNAME, LINK);
    } else if (priority == RULE_MARKED) {
        netlink_put_u32(n, FRA_FWMARK, RULESET_PEER);
        netlink_put_u32(n, FRA_FWMASK, RULESET_PEER_MASK);
        netlink_put_u32(n, FRA_TABLE, TABLE);
    }
    return finish_request(n);
}

/* Outer packets go to an unused address of the range, until the nftables table replaces it. */
static int add_route(struct netlink *n, struct network_range range)
{
    struct rtmsg route = {
        .rtm_family = AF_INET, .rtm_protocol = RTPROT_KERNEL, .rtm_type = RTN_UNICAST};

    netlink_begin(n, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, &route, sizeof route);
    netlink_put_u32(n, RTA_TABLE, TABLE);
    netlink_put_u32(n, RTA_OIF, if_nametoindex(LINK));
    netlink_put(n, RTA_ENCAP_TYPE, &(uint16_t){LWTUNNEL_ENCAP_IP}, sizeof(uint16_t));
    size_t encap = netlink_nest(n, RTA_ENCAP);

    netlink_put_ipv4(n, LWTUNNEL_IP_DST, range_service_address(range, 0));
    netlink_nest_end(n, encap);
    return finish_request(n);
}

static int set_up_link(struct netlink *n, struct network_range range, uint32_t mtu)
{
    int error = add_link(n);

    if (!error)
        error = netdev_prepare(LINK);
    /* This drops all unmarked packets if the nftables table is deleted. It is strict on a link without an address,
     * whatever all.rp_filter is. */
    if (!error)
        error = netdev_sysctl("1", "ipv4/conf/" LINK "/rp_filter");
    if (!error)
        error = netdev_up(n, LINK, mtu - OVERHEAD);
    if (!error)
        error = add_route(n, range);
    for (enum rule rule = RULE_OUTER; !error && rule <= RULE_END; rule++)
        error = change_rule(n, range, rule, /* add= */ true);
    return error;
}

static void remove_link(struct netlink *n, struct network_range range)
{
    for (enum rule rule = RULE_OUTER; rule <= RULE_END; rule++)
        (void)change_rule(n, range, rule, /* add= */ false);
    (void)netdev_delete(n, LINK);
}

/* With too many addresses it lists none, so that other hosts do not use the tunnel. */
static void list_addresses(struct client_tunnel *t)
{
    struct ifaddrs *all;

    if (getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        struct sockaddr_in address;

        if (a->ifa_addr == NULL || a->ifa_addr->sa_family != AF_INET ||
            routing_is_kith_link(a->ifa_name))
            continue;
        if (t->addresses_n == NETWORK_STATUS_HOST_ADDRESSES_MAX_ITEMS) {
            t->addresses_n = 0;
            break;
        }
        memcpy(&address, a->ifa_addr, sizeof address);
        t->addresses[t->addresses_n++] = ntohl(address.sin_addr.s_addr);
    }
    freeifaddrs(all);
    ipv4_sort(t->addresses, t->addresses_n);
}

void client_tunnel_init(struct client_tunnel *t, struct netlink *routes)
{
    *t = (struct client_tunnel){.routes = routes, .probe_fd = -1, .probe_at_us = KITH_NEVER};
}

static void stop_probing(struct client_tunnel *t)
{
    if (t->probe_fd >= 0)
        close(t->probe_fd);
    t->probe_fd = -1;
    t->probe_at_us = KITH_NEVER;
}

void client_tunnel_deinit(struct client_tunnel *t)
{
    stop_probing(t);
}

void client_tunnel_apply(struct client_tunnel *t, const struct network_plan *plan, uint32_t mtu,
                         bool recheck)
{
    bool wanted = plan->ports_n && plan->peers_n && !t->refused;

    if (!recheck && wanted == t->wanted && mtu == t->mtu)
        return;
    int error = wanted ? set_up_link(t->routes, plan->range, mtu) : 0;

    if (!wanted && (t->wanted || if_nametoindex(LINK)))
        remove_link(t->routes, plan->range);
    if (error && error != t->error)
        log_line(LOG_WARN_,
                 "published ports do not keep their clients' addresses across hosts, because the "
                 "link " LINK " failed (%s); it needs VXLAN in the kernel, and UDP port %d",
                 strerror(error), PORT_VXLAN);
    t->error = error;
    t->wanted = wanted;
    t->mtu = mtu;
    t->up = wanted && !error;
    t->addresses_n = 0;
    if (t->up)
        list_addresses(t);
}

/* ---- probes ---- */

static struct client_path *path_to(struct client_tunnel *t, uint32_t block)
{
    return &t->paths[ruleset_peer_index(block)];
}

static void send_probe(struct client_tunnel *t, const struct network_plan *plan, uint32_t block)
{
    uint32_t mark = RULESET_PEER | ruleset_peer_index(block);

    if (t->probe_fd < 0 && path_prober_open_socket(&t->probe_fd, block_gateway(plan->block)) != 0)
        stop_probing(t);
    else if (setsockopt(t->probe_fd, SOL_SOCKET, SO_MARK, &mark, sizeof mark) == 0)
        path_prober_send(t->probe_fd, &(struct path_probe){block, PATH_PROBE_TUNNEL, .size = 64});
    if (t->probe_at_us == KITH_NEVER)
        t->probe_at_us = clock_now_us() + PATH_CHECK_INTERVAL;
}

/* Returns how many paths have begun to work. */
static uint32_t read_replies(struct client_tunnel *t)
{
    uint32_t count = 0;

    for (struct path_probe probe; path_prober_next_reply(t->probe_fd, &probe);) {
        struct client_path *path = path_to(t, probe.block);

        count += path->used && !path->works;
        path->works = path->used;
        path->misses = 0;
    }
    return count;
}

/* Without the wait, the first clients of a new backend or a new daemon would lose their addresses. */
static void await_replies(struct client_tunnel *t, uint32_t expected)
{
    kith_time until_us = clock_now_us() + FIRST_REPLY_US;

    for (uint32_t count = 0; t->probe_fd >= 0 && count < expected; count += read_replies(t)) {
        kith_time left_ms = (until_us - clock_now_us()) / KITH_MS;

        if (left_ms <= 0 || poll(&(struct pollfd){.fd = t->probe_fd}, 1, (int)left_ms) <= 0)
            return;
    }
}

void client_tunnel_fill_plan(struct client_tunnel *t, struct network_plan *plan, struct arena *mem)
{
    struct tunnel_peer *peers = arena_array(mem, plan->peers_n, sizeof *peers);
    bool has_backend[RULESET_PEERS_MAX] = {0};
    uint32_t probed = 0;

    for (uint32_t i = 0; t->up && i < plan->ports_n; i++)
        for (uint32_t k = 0; k < plan->ports[i].backends_n; k++)
            has_backend[ruleset_peer_index(plan->ports[i].backends[k])] = true;
    for (uint32_t i = 0; i < plan->peers_n; i++) {
        struct client_path *path = path_to(t, plan->peers[i].block);

        peers[i] = plan->peers[i];
        if (!peers[i].host_addresses_n || !has_backend[ruleset_peer_index(peers[i].block)]) {
            *path = (struct client_path){0};
        } else if (!path->used) {
            path->used = true;
            send_probe(t, plan, peers[i].block);
            probed++;
        }
    }
    await_replies(t, probed);
    if (t->up && t->probe_at_us == KITH_NEVER)
        t->probe_at_us = clock_now_us() + PATH_CHECK_INTERVAL;
    for (uint32_t i = 0; i < plan->peers_n; i++)
        peers[i].keeps_clients = path_to(t, peers[i].block)->works;
    plan->peers = peers;
    plan->client_tunnel = t->up;
}

bool client_tunnel_probe(struct client_tunnel *t, const struct network_plan *plan)
{
    bool changed = read_replies(t) > 0;

    stop_probing(t); /* each round binds again, because the host's block can change */
    for (uint32_t i = 0; i < plan->peers_n; i++) {
        const struct tunnel_peer *peer = &plan->peers[i];
        struct client_path *path = path_to(t, peer->block);

        if (!path->used)
            continue;
        if (path->misses <= PATH_CHECK_MISSES && path->misses++ == PATH_CHECK_MISSES) {
            log_line(LOG_WARN_,
                     "containers on " BYTES_FMT " do not see the addresses of this host's clients; "
                     "both hosts must accept UDP port %d on " NETDEV_TUNNEL "*",
                     BYTES_ARG(peer->host), PORT_VXLAN);
            changed = changed || path->works;
            path->works = false;
        }
        send_probe(t, plan, peer->block);
    }
    return changed;
}
