#include "daemon/network/ipv6_routing.h"

#include <net/if.h>

#include "core/network/ipv6_edge.h"
#include "core/network/network_range.h"
#include "core/wire/text.h"
#include "lib/os/log.h"
#include "lib/os/procfs.h"
#include "workload/runtime/netdev.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/veth_ipv6.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SETUP_FILE "ipv6"
#define FORWARDING "ipv6/conf/all/forwarding"

void ipv6_routing_init(struct ipv6_routing *r, struct routing *routing, struct firewall *firewall)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];
    struct wire_error err;

    *r = (struct ipv6_routing){.routing = routing, .firewall = firewall};
    procfs_boot_id(boot);
    if (ipv6_setup_decode(&r->setup, rundir_read(routing->dir, SETUP_FILE, &r->mem), &r->mem,
                          &err) != 0 ||
        !bytes_equal_str(r->setup.boot_id, boot))
        r->setup = (struct ipv6_setup){0};
}

void ipv6_routing_deinit(struct ipv6_routing *r)
{
    arena_deinit(&r->mem);
}

/* ---- the host ---- */

/* A kernel without IPv6 responds with the routes of all families. */
static void check_route(void *arg, uint16_t type, struct bytes payload)
{
    struct rtmsg route;

    (void)type;
    (void)netlink_read_header(payload, &route, sizeof route);
    if (route.rtm_family == AF_INET6 && route.rtm_dst_len == 0 && route.rtm_type == RTN_UNICAST)
        *(bool *)arg = true;
}

static bool has_default_route(struct netlink *n)
{
    bool found = false;

    netlink_begin(n, RTM_GETROUTE, NLM_F_DUMP, &(struct rtmsg){.rtm_family = AF_INET6},
                  sizeof(struct rtmsg));
    (void)netlink_call(n, check_route, &found);
    return found;
}

/* Lists the links that are not Kith's. */
static uint32_t list_links(const struct bytes **ret, struct arena *mem)
{
    struct if_nameindex *links = if_nameindex();
    uint32_t total = 0, n = 0;

    while (links != NULL && total < IPV6_SETUP_NON_FORWARDING_MAX_ITEMS &&
           links[total].if_name != NULL)
        total++;
    struct bytes *names = arena_array(mem, total, sizeof *names);

    for (uint32_t i = 0; i < total; i++) {
        if (!routing_is_kith_link(links[i].if_name) && wire_text_ok(bytes_str(links[i].if_name)))
            names[n++] = arena_bytes(mem, bytes_str(links[i].if_name));
    }
    if (links != NULL)
        if_freenameindex(links);
    *ret = names;
    return n;
}

static int record_setup(struct ipv6_routing *r, struct buf *why)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];
    struct buf encoded = {0};

    procfs_boot_id(boot);
    arena_reset(&r->mem);
    r->setup = (struct ipv6_setup){.boot_id = arena_bytes(&r->mem, bytes_str(boot))};
    if (netdev_read_sysctl(FORWARDING) <= 0)
        r->setup.non_forwarding_n = list_links(&r->setup.non_forwarding, &r->mem);
    ipv6_setup_encode(&encoded, &r->setup);
    int rc = rundir_write(r->routing->dir, SETUP_FILE, buf_bytes(&encoded), /* sync= */ false);

    if (rc != 0) {
        buf_printf(why, "cannot write %s/" SETUP_FILE ": %s", r->routing->dir, strerror(errno));
        r->setup = (struct ipv6_setup){0};
    }
    buf_deinit(&encoded);
    return rc;
}

/* Only the global setting makes the kernel forward. Writing it also makes every link act as a router, and deletes the
 * default routes from router advertisements unless accept_ra is 2. The links have to go on acting as hosts. */
static int enable_forwarding(void)
{
    struct arena mem = {0};
    const struct bytes *links;
    uint32_t n = list_links(&links, &mem);
    int error = 0;

    for (uint32_t i = 0; !error && i < n; i++) {
        if (netdev_read_sysctl("ipv6/conf/" BYTES_FMT "/accept_ra", BYTES_ARG(links[i])) == 1)
            error = netdev_sysctl("2", "ipv6/conf/" BYTES_FMT "/accept_ra", BYTES_ARG(links[i]));
    }
    if (!error)
        error = netdev_sysctl("1", FORWARDING);
    if (!error)
        error = netdev_sysctl("0", "ipv6/conf/default/forwarding");
    for (uint32_t i = 0; !error && i < n; i++)
        (void)netdev_sysctl("0", "ipv6/conf/" BYTES_FMT "/forwarding", BYTES_ARG(links[i]));
    arena_deinit(&mem);
    return error;
}

static int guard_prefix(struct ipv6_routing *r, bool add)
{
    struct ipv6_address prefix = ipv6_edge_address(0);

    return routing_guard_prefix(&r->routing->requests, bytes_of(&prefix, sizeof prefix),
                                IPV6_EDGE_BITS, add);
}

/* The table is loaded first, so that no packet is forwarded unfiltered. */
static int set_up_host(struct ipv6_routing *r, struct buf *why)
{
    if ((!r->setup.boot_id.len && record_setup(r, why) != 0) ||
        firewall_apply_ipv6(r->firewall, r->setup.non_forwarding, r->setup.non_forwarding_n, why) !=
            0)
        return 1;
    int error = guard_prefix(r, /* add= */ true);

    if (!error && netdev_read_sysctl(FORWARDING) <= 0)
        error = enable_forwarding();
    if (error)
        buf_printf(why, "cannot enable forwarding (%s); the kernel needs policy routing for IPv6",
                   strerror(error));
    return error != 0;
}

/* ---- containers ---- */

static void set_up_container(const struct plan_container *c, struct buf *why)
{
    char path[64];

    if (!c->ipv6 || !c->pid || !veth_ipv6_is_disabled(c->address))
        return;
    snprintf(path, sizeof path, "/proc/%u/ns/net", c->pid);
    int netns = open(path, O_RDONLY | O_CLOEXEC);

    if (netns < 0)
        return;
    int error = veth_ipv6_enable(c->address, netns);

    close(netns);
    if (error && error != EADDRNOTAVAIL &&
        !why->len) /* the pid may belong to another process by now */
        buf_printf(why, "cannot give the container %s an address: %s", ipv4_text(c->address).s,
                   strerror(error));
}

void ipv6_routing_apply(struct ipv6_routing *r, const struct network_plan *plan, bool recheck,
                        struct buf *why)
{
    bool wanted = r->setup.boot_id.len > 0;

    r->has_uplink =
        r->has_uplink || wanted || (recheck && has_default_route(&r->routing->requests));
    for (uint32_t i = 0; i < plan->containers_n; i++)
        wanted |= plan->containers[i].ipv6;
    if (!wanted || !r->has_uplink)
        return;
    r->works = set_up_host(r, why) == 0;
    for (uint32_t i = 0; r->works && i < plan->containers_n; i++)
        set_up_container(&plan->containers[i], why);
}

/* Such a link may belong to another container engine. */
static bool has_new_links(struct ipv6_routing *r)
{
    const struct bytes *links;
    uint32_t n = list_links(&links, &r->mem), known = 0;

    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < r->setup.non_forwarding_n; k++)
            known += bytes_equal(links[i], r->setup.non_forwarding[k]);
    }
    return known < n;
}

void ipv6_routing_remove(struct ipv6_routing *r)
{
    char path[RUNDIR_PATH_MAX];

    if (!r->setup.boot_id.len)
        return;
    if (r->setup.non_forwarding_n && !has_new_links(r))
        (void)netdev_sysctl("0", FORWARDING);
    else if (r->setup.non_forwarding_n)
        log_line(
            LOG_WARN_,
            "net.ipv6.conf.all.forwarding stays on, because links that appeared after Kith turned it on may need it");
    (void)guard_prefix(r, /* add= */ false);
    firewall_remove_ipv6(r->firewall);
    if (rundir_path(path, r->routing->dir, SETUP_FILE, NULL))
        unlink(path);
    r->setup = (struct ipv6_setup){0};
    r->works = false;
}
