#include "daemon/network/routing.h"

#include <arpa/inet.h>
#include <net/if.h>

#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "core/wire/text.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "lib/os/own_addr.h"
#include "lib/os/procfs.h"
#include "workload/runtime/netdev.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SETUP_FILE "routing"
#define RULE_OWN   90u /* the host's own packets are routed as usual */
#define RULE_GUARD 91u /* other packets are routed only if the nftables table marked them */

bool routing_is_kith_link(const char *link)
{
    return strncmp(link, NETDEV_PREFIX, strlen(NETDEV_PREFIX)) == 0;
}

void routing_init(struct routing *r, const char *dir)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];
    struct wire_error err;

    *r = (struct routing){.dir = dir};
    (void)netlink_open(&r->requests, NETLINK_ROUTE, /* groups= */ 0);
    (void)netlink_open(&r->watch, NETLINK_ROUTE,
                       RTMGRP_LINK | RTMGRP_IPV4_ROUTE | RTMGRP_IPV4_RULE | RTMGRP_IPV6_ROUTE);
    procfs_boot_id(boot);
    if (network_setup_decode(&r->setup, rundir_read(dir, SETUP_FILE, &r->mem), &r->mem, &err) !=
            0 ||
        !bytes_equal_str(r->setup.boot_id, boot))
        r->setup = (struct network_setup){0};
}

void routing_deinit(struct routing *r)
{
    netlink_close(&r->requests);
    netlink_close(&r->watch);
    arena_deinit(&r->mem);
}

/* ---- existing routes ---- */

struct route_scan {
    struct network_range range;
    uint32_t to, bits, link; /* of a route that collides; bits 0: none */
    uint32_t uplink;
};

static void check_route(void *arg, uint16_t type, struct bytes payload)
{
    struct route_scan *s = arg;
    struct rtmsg route;
    struct bytes attributes = netlink_read_header(payload, &route, sizeof route);
    uint32_t to = netlink_get_ipv4(attributes, RTA_DST), link;
    char name[IF_NAMESIZE] = "";

    (void)type;
    netlink_get_fixed(attributes, RTA_OIF, &link, sizeof link);
    if (route.rtm_dst_len == 0 && route.rtm_table == RT_TABLE_MAIN && !s->uplink)
        s->uplink = link;
    /* A wider route through a gateway is only a summary. A wider subnet on a link may have neighbours anywhere. */
    bool within_range = route.rtm_dst_len >= s->range.bits && range_has(s->range, to);
    bool covers_range = route.rtm_dst_len >= 8 && route.rtm_scope == RT_SCOPE_LINK &&
                        route.rtm_protocol == RTPROT_KERNEL &&
                        (s->range.base & ipv4_mask(route.rtm_dst_len)) == to;

    if ((!within_range && !covers_range) || s->bits || route.rtm_type == RTN_UNREACHABLE ||
        (link && (if_indextoname(link, name) == NULL || routing_is_kith_link(name))))
        return;
    *s = (struct route_scan){s->range, to, route.rtm_dst_len, link, s->uplink};
}

static void read_mtu(void *arg, uint16_t type, struct bytes payload)
{
    struct ifinfomsg link;

    (void)type;
    netlink_get_fixed(netlink_read_header(payload, &link, sizeof link), IFLA_MTU, arg,
                      sizeof(uint32_t));
}

bool routing_has_collision(struct routing *r, struct network_range range, uint32_t *ret_mtu,
                           struct buf *why)
{
    struct route_scan s = {.range = range};
    char name[IF_NAMESIZE] = "";

    netlink_begin(&r->requests, RTM_GETROUTE, NLM_F_DUMP, &(struct rtmsg){.rtm_family = AF_INET},
                  sizeof(struct rtmsg));
    (void)netlink_call(&r->requests, check_route, &s);
    *ret_mtu = 0;
    if (s.uplink && if_indextoname(s.uplink, name) != NULL) {
        netdev_begin(&r->requests, RTM_GETLINK, 0, name);
        (void)netlink_call(&r->requests, read_mtu, ret_mtu);
    }
    if (!s.bits)
        return false;
    buf_printf(why, "its route to %s/%u", ipv4_text(s.to).s, s.bits);
    if (s.link && if_indextoname(s.link, name) != NULL)
        buf_printf(why, " on %s", name);
    buf_printf(
        why,
        " collides with the private range %s/%u; remove the route, or start every kithd with "
        "another --network-range",
        ipv4_text(range.base).s, range.bits);
    return true;
}

/* ---- Kith's routes ---- */

static int change_rule(struct netlink *n, struct bytes prefix, uint8_t bits, uint32_t priority,
                       bool add)
{
    struct fib_rule_hdr rule = {.family = prefix.len == sizeof(uint32_t) ? AF_INET : AF_INET6,
                                .dst_len = bits,
                                .table = priority == RULE_OWN ? RT_TABLE_MAIN : RT_TABLE_UNSPEC,
                                .action = priority == RULE_OWN ? FR_ACT_TO_TBL : FR_ACT_BLACKHOLE};

    netlink_begin(n, add ? RTM_NEWRULE : RTM_DELRULE, add ? NLM_F_CREATE | NLM_F_EXCL : 0, &rule,
                  sizeof rule);
    netlink_put_u32(n, FRA_PRIORITY, priority);
    netlink_put(n, FRA_DST, prefix.data, prefix.len);
    netlink_put(n, FRA_PROTOCOL, &(uint8_t){RTPROT_KERNEL}, 1); /* systemd-networkd keeps these */
    if (priority == RULE_OWN) {
        netlink_put_str(n, FRA_IIFNAME, "lo");
    } else {
        netlink_put_u32(n, FRA_FWMARK, 0);
        netlink_put_u32(n, FRA_FWMASK, RULESET_MARK);
    }
    int error = netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);

    return error == EEXIST ? 0 : error;
}

int routing_guard_prefix(struct netlink *n, struct bytes prefix, uint8_t bits, bool add)
{
    int error = change_rule(n, prefix, bits, add ? RULE_OWN : RULE_GUARD, add);

    return error && add ? error : change_rule(n, prefix, bits, add ? RULE_GUARD : RULE_OWN, add);
}

static int guard_range(struct routing *r, bool add)
{
    uint32_t base = htonl(r->setup.range.base);

    return routing_guard_prefix(&r->requests, bytes_of(&base, sizeof base), r->setup.range.bits,
                                add);
}

/* Lists the links with forwarding off in setup.non_forwarding. Does nothing if the host is already a router. */
static void find_non_forwarding(struct routing *r)
{
    struct if_nameindex *links = netdev_read_sysctl("ipv4/ip_forward") > 0 ? NULL : if_nameindex();
    uint32_t n = 0;

    if (links == NULL)
        return;
    while (n < NETWORK_SETUP_NON_FORWARDING_MAX_ITEMS && links[n].if_name != NULL)
        n++;
    struct bytes *closed = arena_array(&r->mem, n, sizeof *closed);

    r->setup.non_forwarding = closed;
    r->setup.non_forwarding_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        const char *name = links[i].if_name;

        if (!routing_is_kith_link(name) && wire_text_ok(bytes_str(name)) &&
            netdev_read_sysctl("ipv4/conf/%s/forwarding", name) <= 0)
            closed[r->setup.non_forwarding_n++] = arena_bytes(&r->mem, bytes_str(name));
    }
    if_freenameindex(links);
}

static struct netdev_route own_block(const struct routing *r)
{
    return (struct netdev_route){.to = r->setup.block, .bits = BLOCK_SIZE_BITS};
}

/* Deletes Kith's links, the block's route and the routing rules. Returns whether a link has appeared that may belong
 * to another container engine. */
static bool remove_block(struct routing *r)
{
    struct if_nameindex *links = if_nameindex();
    struct netdev_route block = own_block(r);
    bool has_new_links = false;

    for (const struct if_nameindex *link = links; link != NULL && link->if_name != NULL; link++) {
        bool known = routing_is_kith_link(link->if_name);

        if (known)
            (void)netdev_delete(&r->requests, link->if_name);
        for (uint32_t i = 0; i < r->setup.non_forwarding_n; i++)
            known = known || bytes_equal_str(r->setup.non_forwarding[i], link->if_name);
        has_new_links = has_new_links || !known;
    }
    if (links != NULL)
        if_freenameindex(links);
    (void)netdev_change_route(&r->requests, &block, /* add= */ false);
    (void)guard_range(r, /* add= */ false);
    return has_new_links;
}

static int save_setup(const struct routing *r)
{
    struct buf encoded = {0};

    network_setup_encode(&encoded, &r->setup);
    int error =
        file_make_directory(r->dir, 0700) != 0 ||
                rundir_write(r->dir, SETUP_FILE, buf_bytes(&encoded), /* sync= */ false) != 0
            ? errno
            : 0;

    buf_deinit(&encoded);
    return error;
}

int routing_record(struct routing *r, const struct network_plan *plan, struct buf *why)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];

    if (r->setup.block == plan->block && range_equal(r->setup.range, plan->range))
        return 0;
    if (r->setup.block)
        (void)remove_block(r);
    procfs_boot_id(boot);
    r->setup.boot_id = arena_bytes(&r->mem, bytes_str(boot));
    r->setup.range = plan->range;
    r->setup.block = plan->block;
    find_non_forwarding(r);
    int error = save_setup(r);

    if (error) {
        buf_printf(why, "cannot write %s/" SETUP_FILE ": %s", r->dir, strerror(error));
        r->setup.block = 0;
    }
    return error != 0;
}

int routing_apply(struct routing *r, struct buf *why)
{
    struct netlink *n = &r->requests;
    uint32_t gateway = block_gateway(r->setup.block);
    struct netdev_route block = own_block(r);
    /* Without a tunnel, packets to other blocks must neither leave by the default route nor reach the host. */
    struct netdev_route range = {r->setup.range.base, r->setup.range.bits, NETDEV_ANCHOR,
                                 .source = gateway, .metric = 2};
    int error = guard_range(r, /* add= */ true);

    if (!error)
        error = netdev_add(n, NETDEV_ANCHOR, "bridge");
    if (!error)
        error = netdev_prepare(NETDEV_ANCHOR);
    if (!error)
        error = netdev_up(n, NETDEV_ANCHOR, /* mtu= */ 0);
    if (!error)
        error = netdev_add_address(n, NETDEV_ANCHOR, gateway, gateway);
    if (!error)
        error = netdev_change_route(n, &range, /* add= */ true);
    if (!error)
        error = netdev_change_route(n, &block, /* add= */ true);
    if (!error && netdev_read_sysctl("ipv4/ip_forward") <= 0)
        error = netdev_sysctl("1", "ipv4/ip_forward");
    if (error)
        buf_printf(why,
                   "cannot set up the link " NETDEV_ANCHOR " and its routes (%s); kithd needs "
                   "CAP_NET_ADMIN, a writable /proc/sys/net, and a kernel with bridges",
                   strerror(error));
    return error != 0;
}

bool routing_keep_address(struct routing *r, uint32_t address)
{
    uint32_t lost = address && own_addr_is_lost(ipv4_text(address).s) ? address : 0;
    struct netdev_route route = {r->setup.kept_address, 32, NETDEV_ANCHOR, .local = true};

    if (route.to != lost) {
        if (route.to)
            (void)netdev_change_route(&r->requests, &route, /* add= */ false);
        r->setup.kept_address = route.to = lost;
        (void)save_setup(r);
    }
    if (lost)
        (void)netdev_change_route(&r->requests, &route, /* add= */ true);
    return lost != 0;
}

uint32_t routing_find_mtu(struct bytes address)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM}, *to;
    char text[TUNNEL_PEER_HOST_MAX + 1];
    uint32_t mtu = 0;

    snprintf(text, sizeof text, BYTES_FMT, BYTES_ARG(address));
    if (getaddrinfo(text, /* service= */ NULL, &hints, &to) != 0)
        return 0;
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool ipv6 = to->ai_family == AF_INET6;

    if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0) /* sends nothing */
        (void)getsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, ipv6 ? IPV6_MTU : IP_MTU, &mtu,
                         &(socklen_t){sizeof mtu});
    if (fd >= 0)
        close(fd);
    freeaddrinfo(to);
    return mtu;
}

void routing_remove(struct routing *r)
{
    char path[RUNDIR_PATH_MAX];

    if (!r->setup.block)
        return;
    bool has_new_links = remove_block(r);

    if (r->setup.non_forwarding_n && !has_new_links)
        (void)netdev_sysctl("0", "ipv4/ip_forward");
    else if (r->setup.non_forwarding_n)
        log_line(LOG_WARN_, "net.ipv4.ip_forward stays on, because links that appeared after Kith "
                            "turned it on may need it");
    if (rundir_path(path, r->dir, SETUP_FILE, NULL))
        unlink(path);
    r->setup = (struct network_setup){0};
}
