#ifndef KITH_DAEMON_TUNNEL_H
#define KITH_DAEMON_TUNNEL_H
/*
 * The WireGuard link to the other hosts. It exists once there is a peer. Where the kernel has no WireGuard,
 * wireguard-go provides the link, and exits when the link is deleted.
 *
 * The link outlives kithd. Only peers that changed are set, because setting the endpoint of a host behind NAT again
 * would cut it off. DATA/network/tunnel records them for the next daemon.
 */
#include "core/wire/gen/network.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"
#include "lib/base/ulid.h"
#include "workload/runtime/netlink.h"

#define TUNNEL_OVERHEAD 80u /* bytes per packet, with IPv6 outside */

/* The route's MTU also applies to running containers: the host clamps the TCP segment size to it, and fragments or
 * refuses larger packets. Probes for a larger MTU are limited only by the link's. */
struct tunnel_mtu {
    uint32_t link, route;
};

struct tunnel {
    const char *dir; /* borrowed */
    char name[16];
    struct tunnel_setup setup; /* in mem; link 0: the configuration is not known */
    struct arena mem;
};

void tunnel_init(struct tunnel *t, const char *dir, const struct ulid *node);
void tunnel_deinit(struct tunnel *t); /* leaves the link */

/* Call before the nftables table changes. Removes the peers that no longer have their block (a host's subnet of the
 * private range) in `plan`, the desired network configuration. */
void tunnel_prune(struct tunnel *t, const struct network_plan *plan);
/* Call after the table has changed. Creates and configures the link, and adds peers. Returns 0, or 1 with the cause
 * and the remedy in *why. */
int tunnel_apply(struct tunnel *t, struct netlink *routes, const struct network_plan *plan,
                 struct tunnel_mtu mtu, struct buf *why);
/* Discards the recorded configuration. Call after the link was deleted. */
void tunnel_forget(struct tunnel *t);

/* How long this host waits before it adds a peer. WireGuard discards two handshakes that cross, and retries only after
 * 5 s. Hosts learn of each other at the same moment, so the two ends take turns by the wall clock. */
kith_time tunnel_handshake_delay_us(uint32_t own_block, uint32_t peer_block, kith_time wall_us);

#endif
