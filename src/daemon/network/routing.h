#ifndef KITH_DAEMON_ROUTING_H
#define KITH_DAEMON_ROUTING_H
/*
 * Sets up the host's address in its block (its subnet of the private range), the routes and routing rules for the
 * range, and IP forwarding.
 *
 * DATA/network/routing records what was set up during this boot, so that a later daemon can change or remove it.
 */
#include "core/wire/gen/network.h"
#include "lib/base/arena.h"
#include "workload/runtime/netlink.h"

struct routing {
    const char *dir;                /* borrowed */
    struct netlink requests, watch; /* the caller polls watch.fd */
    struct network_setup setup;     /* in mem; block 0: nothing is set up */
    struct arena mem;
};

void routing_init(struct routing *r, const char *dir);
void routing_deinit(struct routing *r); /* leaves everything in place */

/* Whether a route or address of this host collides with the range. If so, *why has the cause and the remedy.
 * *ret_mtu is that of the default route's link; 0: there is none. */
bool routing_has_collision(struct routing *r, struct network_range range, uint32_t *ret_mtu,
                           struct buf *why);

/* Call before the nftables table is loaded. Records the block and the links that do not forward yet, and removes the
 * setup of any previous block. Returns 0, or 1 with the cause in *why. */
int routing_record(struct routing *r, const struct network_plan *plan, struct buf *why);
/* Call after the table is loaded. Adds any missing rules, link, address and routes. Returns 0, or 1 with the cause
 * in *why. */
int routing_apply(struct routing *r, struct buf *why);
/* If no interface has the address any more, adds a local route for it and returns true. The sockets that are bound to
 * it then still accept connections from the tunnel. Removes the route of any other address; `address` may be 0. */
bool routing_keep_address(struct routing *r, uint32_t address);
/* The MTU of the route to an IP address; 0: unknown. */
uint32_t routing_find_mtu(struct bytes address);
/* Removes the setup, including any remaining veth pairs, so that nothing depends on the table any more. */
void routing_remove(struct routing *r);

bool routing_is_kith_link(const char *link);
/* Adds or deletes the rules that discard forwarded packets to an IPv4 or IPv6 prefix unless they have RULESET_MARK.
 * Returns 0 or an errno. */
int routing_guard_prefix(struct netlink *n, struct bytes prefix, uint8_t bits, bool add);

#endif
