#ifndef KITH_RUNTIME_VETH_IPV6_H
#define KITH_RUNTIME_VETH_IPV6_H
/*
 * Adds IPv6 to the veth pair of a container (core/network/ipv6_edge.h). kith-run does so before the container starts,
 * and kithd does if the host gets IPv6 later. A pair is identified by the container's IPv4 address.
 */
#include <stdint.h>

/* Whether the pair exists without IPv6. */
bool veth_ipv6_is_disabled(uint32_t address);

/* `netns` is the container's network namespace, which the calling thread enters briefly. Returns 0 or an errno:
 * EADDRNOTAVAIL if that namespace does not have the address, and then nothing has changed. */
int veth_ipv6_enable(uint32_t address, int netns);

#endif
