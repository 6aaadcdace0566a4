#ifndef KITH_NETWORK_IPV6_EDGE_H
#define KITH_NETWORK_IPV6_EDGE_H
/*
 * The addresses and the nftables table `ip6 kith` with which containers connect to the outside over IPv6.
 *
 * Private networks are IPv4. A container's IPv6 address is a unique local one (RFC 4193) that its host masquerades, and
 * nothing but its host can open a connection to it. As with ruleset.h, a routing rule discards the packets that the
 * table has not marked, so deleting the table does not connect the containers.
 */
#include "lib/base/buf.h"

#define IPV6_EDGE_PREFIX "fd3c:91e7:5ab2::/96"
#define IPV6_EDGE_BITS   96u

/* The directory in DATA of the HAProxy that publishes ports, and what precedes each port in its configuration. */
#define IPV6_EDGE_DIRECTORY "ports"
#define IPV6_EDGE_BIND      "  bind :::"

struct ipv6_address {
    uint8_t b[16];
};

/* The address of the container with this IPv4 address; with 0, the prefix. */
struct ipv6_address ipv6_edge_address(uint32_t ipv4);

/* Writes the transaction that replaces the table. `no_forward` is as for ruleset_write(). */
void ipv6_edge_write_ruleset(struct buf *out, const struct bytes *no_forward,
                             uint32_t no_forward_n);

#endif
