#include "workload/runtime/netdev.h"

#include <net/if.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <string.h>
#include <unistd.h>

static int call_ignoring(struct netlink *n, int harmless)
{
    int error = netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);

    return error == harmless ? 0 : error;
}

void netdev_begin(struct netlink *n, uint16_t type, uint16_t flags, const char *name)
{
    netlink_begin(n, type, flags, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    netlink_put_str(n, IFLA_IFNAME, name);
}

int netdev_add(struct netlink *n, const char *name, const char *kind)
{
    netdev_begin(n, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, name);
    size_t info = netlink_nest(n, IFLA_LINKINFO);

    netlink_put_str(n, IFLA_INFO_KIND, kind);
    netlink_nest_end(n, info);
    return call_ignoring(n, EEXIST);
}

int netdev_delete(struct netlink *n, const char *name)
{
    netdev_begin(n, RTM_DELLINK, 0, name);
    return call_ignoring(n, ENODEV);
}

int netdev_up(struct netlink *n, const char *name, uint32_t mtu)
{
    struct ifinfomsg link = {.ifi_flags = IFF_UP, .ifi_change = IFF_UP};

    netlink_begin(n, RTM_NEWLINK, 0, &link, sizeof link);
    netlink_put_str(n, IFLA_IFNAME, name);
    if (mtu)
        netlink_put_u32(n, IFLA_MTU, mtu);
    return call_ignoring(n, 0);
}

int netdev_add_address(struct netlink *n, const char *name, uint32_t own, uint32_t peer)
{
    struct ifaddrmsg a = {
        .ifa_family = AF_INET, .ifa_prefixlen = 32, .ifa_index = if_nametoindex(name)};

    netlink_begin(n, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &a, sizeof a);
    netlink_put_ipv4(n, IFA_LOCAL, own);
    netlink_put_ipv4(n, IFA_ADDRESS, peer);
    return call_ignoring(n, EEXIST);
}

int netdev_change_route(struct netlink *n, const struct netdev_route *route, bool add)
{
    struct rtmsg r = {
        .rtm_family = AF_INET,
        .rtm_dst_len = (uint8_t)route->bits,
        .rtm_table = RT_TABLE_MAIN,
        .rtm_protocol =
            RTPROT_KERNEL, /* systemd-networkd deletes foreign routes of other protocols */
        .rtm_scope = route->link != NULL && !route->gateway ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE,
        .rtm_type = route->link != NULL ? RTN_UNICAST : RTN_UNREACHABLE,
        .rtm_flags = route->gateway ? RTNH_F_ONLINK : 0};
    uint16_t create = NLM_F_CREATE | (route->mtu ? NLM_F_REPLACE : NLM_F_EXCL);

    if (route->local) {
        r.rtm_table = RT_TABLE_LOCAL;
        r.rtm_scope = RT_SCOPE_HOST;
        r.rtm_type = RTN_LOCAL;
    }
    netlink_begin(n, add ? RTM_NEWROUTE : RTM_DELROUTE, add ? create : 0, &r, sizeof r);
    netlink_put_ipv4(n, RTA_DST, route->to);
    if (route->link != NULL)
        netlink_put_u32(n, RTA_OIF, if_nametoindex(route->link));
    if (route->gateway)
        netlink_put_ipv4(n, RTA_GATEWAY, route->gateway);
    if (route->source)
        netlink_put_ipv4(n, RTA_PREFSRC, route->source);
    if (route->metric)
        netlink_put_u32(n, RTA_PRIORITY, route->metric);
    if (route->mtu) {
        size_t metrics = netlink_nest(n, RTA_METRICS);

        netlink_put_u32(n, RTAX_MTU, route->mtu);
        netlink_nest_end(n, metrics);
    }
    return call_ignoring(n, add ? EEXIST : ESRCH);
}

/* Returns a descriptor, or a negative errno. */
__attribute__((format(printf, 2, 0))) static int open_sysctl(int flags, const char *format,
                                                             va_list args)
{
    struct buf path = {0};

    buf_str(&path, "/proc/sys/net/");
    buf_vprintf(&path, format, args);
    int fd = open(buf_cstr(&path), flags | O_CLOEXEC), error = errno;

    buf_deinit(&path);
    if (fd < 0)
        return -error;
    return fd;
}

int netdev_sysctl(const char *value, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int fd = open_sysctl(O_WRONLY, format, args);

    va_end(args);
    if (fd < 0)
        return -fd;
    int error = write(fd, value, strlen(value)) < 0 ? errno : 0;

    close(fd);
    return error;
}

int netdev_read_sysctl(const char *format, ...)
{
    char text[16];
    va_list args;

    va_start(args, format);
    int fd = open_sysctl(O_RDONLY, format, args);

    va_end(args);
    if (fd < 0)
        return -1;
    int value = read(fd, text, sizeof text) > 0 ? text[0] - '0' : -1;

    close(fd);
    return value;
}

int netdev_prepare(const char *name)
{
    /* A link-local IPv6 address would reach the host without passing the nftables table. */
    int error = netdev_sysctl("1", "ipv6/conf/%s/disable_ipv6", name);

    if (error == ENOENT) /* the kernel has no IPv6 */
        error = 0;
    if (!error) /* published ports at 127.0.0.1, and the mesh */
        error = netdev_sysctl("1", "ipv4/conf/%s/route_localnet", name);
    if (!error) /* so that rp_filter takes the mark's routing rule into account */
        error = netdev_sysctl("1", "ipv4/conf/%s/src_valid_mark", name);
    return error ? error : netdev_sysctl("1", "ipv4/conf/%s/forwarding", name);
}

/* ---- veth pairs ---- */

/* The inner end is created directly in the namespace, because moving a link is slow. */
static int add_veth_pair(struct netlink *n, const char *name, uint32_t group, uint32_t mtu,
                         int netns)
{
    netdev_begin(n, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, name);
    netlink_put_u32(n, IFLA_GROUP, group);
    netlink_put_u32(n, IFLA_MTU, mtu);
    size_t info = netlink_nest(n, IFLA_LINKINFO);

    netlink_put_str(n, IFLA_INFO_KIND, "veth");
    size_t data = netlink_nest(n, IFLA_INFO_DATA), peer = netlink_nest(n, VETH_INFO_PEER);

    buf_append(&n->request, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    netlink_put_str(n, IFLA_IFNAME, NETDEV_CONTAINER);
    netlink_put_u32(n, IFLA_MTU, mtu);
    netlink_put_u32(n, IFLA_NET_NS_FD, (uint32_t)netns);
    netlink_nest_end(n, peer);
    netlink_nest_end(n, data);
    netlink_nest_end(n, info);
    return netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);
}

int netdev_add_veth(struct netlink *n, const char *name, uint32_t group, uint32_t mtu, int netns)
{
    int error = add_veth_pair(n, name, group, mtu, netns);

    /* Unsent data can keep alive the namespace and veth pair of the previous container with this address. */
    if (error == EEXIST && !(error = netdev_delete(n, name)))
        error = add_veth_pair(n, name, group, mtu, netns);
    return error;
}

int netdev_set_up_veth(struct netlink *n, const char *name)
{
    int error = netdev_prepare(name);

    return error ? error : netdev_up(n, name, /* mtu= */ 0);
}

int netdev_set_up_namespace(uint32_t address, uint32_t gateway)
{
    struct netdev_route out = {.link = NETDEV_CONTAINER, .gateway = gateway};
    struct netlink n;
    int error = netlink_open(&n, NETLINK_ROUTE, /* groups= */ 0);

    if (!error)
        error = netdev_up(&n, "lo", /* mtu= */ 0);
    if (!error && address) {
        (void)netdev_sysctl("1", "ipv6/conf/" NETDEV_CONTAINER "/disable_ipv6");
        error = netdev_up(&n, NETDEV_CONTAINER, /* mtu= */ 0);
    }
    if (!error && address)
        error = netdev_add_address(&n, NETDEV_CONTAINER, address, address);
    if (!error && address)
        error = netdev_change_route(&n, &out, /* add= */ true);
    netlink_close(&n);
    return error;
}
