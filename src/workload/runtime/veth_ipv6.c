#include "workload/runtime/veth_ipv6.h"

#include <net/if.h>
#include <netinet/in.h>

#include "core/network/ipv6_edge.h"
#include "workload/runtime/netdev.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static const struct ipv6_address gateway = {{0xfe, 0x80, [15] = 1}};

static int create_object(struct netlink *n)
{
    int error = netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);

    return error == EEXIST ? 0 : error;
}

static int add_address(struct netlink *n, const char *link, const struct ipv6_address *address)
{
    struct ifaddrmsg a = {.ifa_family = AF_INET6,
                          .ifa_prefixlen = 128,
                          .ifa_flags = IFA_F_NODAD,
                          .ifa_index = if_nametoindex(link)};

    netlink_begin(n, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &a, sizeof a);
    netlink_put(n, IFA_LOCAL, address, sizeof *address);
    return create_object(n);
}

/* `kind` is RTA_DST for a route to the peer, or RTA_GATEWAY for a default route through it. */
static int add_route(struct netlink *n, const char *link, uint16_t kind,
                     const struct ipv6_address *peer)
{
    struct rtmsg r = {.rtm_family = AF_INET6,
                      .rtm_dst_len = kind == RTA_DST ? 128 : 0,
                      .rtm_table = RT_TABLE_MAIN,
                      .rtm_protocol = RTPROT_KERNEL,
                      .rtm_type = RTN_UNICAST};

    netlink_begin(n, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, &r, sizeof r);
    netlink_put(n, kind, peer, sizeof *peer);
    netlink_put_u32(n, RTA_OIF, if_nametoindex(link));
    return create_object(n);
}

static int set_up_end(const char *link, const struct ipv6_address *own, uint16_t route_kind,
                      const struct ipv6_address *peer)
{
    /* Neither end takes routes from the other, or waits for duplicate address detection. */
    static const char *const turned_off[] = {"accept_ra", "accept_redirects", "dad_transmits",
                                             "accept_dad", "disable_ipv6"};
    struct netlink n;
    int error = netlink_open(&n, NETLINK_ROUTE, /* groups= */ 0);

    for (size_t i = 0; !error && i < sizeof turned_off / sizeof *turned_off; i++)
        error = netdev_sysctl("0", "ipv6/conf/%s/%s", link, turned_off[i]);
    if (!error)
        error = add_address(&n, link, own);
    if (!error)
        error = add_route(&n, link, route_kind, peer);
    netlink_close(&n);
    return error;
}

static bool container_link_has(uint32_t address)
{
    struct ifreq request = {.ifr_name = NETDEV_CONTAINER};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in found = {0};

    if (fd < 0)
        return false;
    if (ioctl(fd, SIOCGIFADDR, &request) == 0)
        memcpy(&found, &request.ifr_addr, sizeof found);
    close(fd);
    return ntohl(found.sin_addr.s_addr) == address;
}

static int set_up_container_end(uint32_t address)
{
    struct ipv6_address own = ipv6_edge_address(address);

    if (!container_link_has(address))
        return EADDRNOTAVAIL;
    if (netdev_read_sysctl("ipv6/conf/all/disable_ipv6") > 0) /* the service's own sysctl */
        return 0;
    return set_up_end(NETDEV_CONTAINER, &own, RTA_GATEWAY, &gateway);
}

bool veth_ipv6_is_disabled(uint32_t address)
{
    return netdev_read_sysctl("ipv6/conf/" NETDEV_VETH "%08x/disable_ipv6", address) > 0;
}

int veth_ipv6_enable(uint32_t address, int netns)
{
    struct ipv6_address container = ipv6_edge_address(address);
    char link[IF_NAMESIZE];
    int host = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

    if (host < 0)
        return errno;
    int error = setns(netns, CLONE_NEWNET) != 0 ? errno : set_up_container_end(address);
    int returned = setns(host, CLONE_NEWNET);

    assert(returned == 0 || error == EPERM);
    close(host);
    snprintf(link, sizeof link, NETDEV_VETH "%08x", address);
    if (!error && (error = set_up_end(link, &gateway, RTA_DST, &container)) != 0)
        (void)netdev_sysctl("1", "ipv6/conf/%s/disable_ipv6", link); /* so that kithd retries */
    return error;
}
