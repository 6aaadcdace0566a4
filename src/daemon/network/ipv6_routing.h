#ifndef KITH_DAEMON_IPV6_ROUTING_H
#define KITH_DAEMON_IPV6_ROUTING_H
/*
 * Routes the outgoing IPv6 connections of this host's containers (core/network/ipv6_edge.h). Nothing is set up until
 * the host has a default route for IPv6 and a container may use it. It then stays as long as the private networks.
 *
 * DATA/network/ipv6 records what was set up during this boot, so that a later daemon can remove it.
 */
#include "daemon/network/firewall.h"
#include "daemon/network/routing.h"

struct ipv6_routing {
    struct routing *routing; /* borrowed, like the next */
    struct firewall *firewall;
    struct ipv6_setup setup; /* in mem; without a boot id, nothing is set up */
    struct arena mem;
    bool has_uplink; /* this daemon has seen a default route */
    bool works;      /* containers that start now can get IPv6 */
};

void ipv6_routing_init(struct ipv6_routing *r, struct routing *routing, struct firewall *firewall);
void ipv6_routing_deinit(struct ipv6_routing *r); /* leaves everything in place */

/* Sets up what is missing, also in containers that run already. `recheck`: links or routes may have changed. Appends
 * the cause of a failure to *why. */
void ipv6_routing_apply(struct ipv6_routing *r, const struct network_plan *plan, bool recheck,
                        struct buf *why);
/* Call after routing_remove(), which deletes the veth pairs. */
void ipv6_routing_remove(struct ipv6_routing *r);

#endif
