#ifndef KITH_RUNTIME_NETDEV_H
#define KITH_RUNTIME_NETDEV_H
/*
 * Links, addresses and routes over a NETLINK_ROUTE socket. The socket and the calling thread must be in the same
 * network namespace. Calls return 0 or a positive errno. Adding what exists and deleting what does not are no errors.
 */
#include "workload/runtime/netlink.h"

/* The nftables table and the firewall rules match links by these prefixes. */
#define NETDEV_PREFIX "kith"
#define NETDEV_ANCHOR "kith0" /* holds the host's address and the route to the private range */
#define NETDEV_VETH   "kithv" /* followed by the container's address in hexadecimal */
#define NETDEV_TUNNEL "kithw" /* followed by the end of the node id */

#define NETDEV_CONTAINER "eth0" /* the container's end of its veth pair */

struct netdev_route {
    uint32_t to, bits;
    const char *link; /* NULL: the destination is unreachable */
    uint32_t gateway, source, metric;
    uint32_t mtu; /* 0: that of the link. Otherwise the route replaces an existing one */
    bool local;   /* the destination is this host */
};

/* Starts a request about a link, to which the caller adds attributes. */
void netdev_begin(struct netlink *n, uint16_t type, uint16_t flags, const char *name);
/* Adds a link with default settings, of a kind such as "bridge". */
int netdev_add(struct netlink *n, const char *name, const char *kind);
/* Adds a veth pair whose other end is NETDEV_CONTAINER in the namespace `netns`. It replaces a link of that name. */
int netdev_add_veth(struct netlink *n, const char *name, uint32_t group, uint32_t mtu, int netns);
/* Configures the host's end of a veth pair, without an address. Add that only after the other end has its own: the
 * address brings the route, and after an unanswered ARP request the kernel holds all packets for a second. */
int netdev_set_up_veth(struct netlink *n, const char *name);
/* Configures the calling thread's namespace: loopback, and NETDEV_CONTAINER unless `address` is 0. */
int netdev_set_up_namespace(uint32_t address, uint32_t gateway);
int netdev_delete(struct netlink *n, const char *name);
int netdev_up(struct netlink *n, const char *name, uint32_t mtu); /* mtu 0: unchanged */
/* Adds a /32. If `peer` differs from `own`, the kernel adds a route to it. */
int netdev_add_address(struct netlink *n, const char *name, uint32_t own, uint32_t peer);
int netdev_change_route(struct netlink *n, const struct netdev_route *route, bool add);

/* Writes a file below /proc/sys/net/. */
int netdev_sysctl(const char *value, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Reads a setting of one digit below /proc/sys/net/. Returns -1 if there is none. */
int netdev_read_sysctl(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sets the sysctls of a link that carries traffic of the private range. */
int netdev_prepare(const char *name);

#endif
