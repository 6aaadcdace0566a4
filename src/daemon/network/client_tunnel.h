#ifndef KITH_DAEMON_CLIENT_TUNNEL_H
#define KITH_DAEMON_CLIENT_TUNNEL_H
/*
 * Carries the clients of published ports to other hosts without changing their address. WireGuard ties each address to
 * one peer, but any client can arrive at any host. So these packets are wrapped in VXLAN-GPE inside WireGuard.
 *
 * One link and one route serve all peers. The nftables table (core/network/ruleset.h) gives a packet the mark of a
 * peer, a routing rule sends it to the link, and the table addresses the outer packet by that mark. The receiver stores
 * the sender's mark in the connection, so replies return the same way. All of this outlives kithd.
 *
 * New connections take the tunnel only while the peer responds to probes through it. Otherwise they get this host's
 * address, which also works with older hosts, and with a firewall that drops the outer packets.
 */
#include "core/network/ruleset.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"
#include "workload/runtime/netlink.h"

struct client_path {
    bool used; /* the peer has a client tunnel, and a backend of a published port */
    bool works;
    uint8_t misses; /* probes since the last reply */
};

struct client_tunnel {
    struct netlink *routes; /* borrowed */
    bool wanted, up;
    int error;    /* the last one that was logged */
    bool refused; /* the kernel does not accept its nftables rules */
    uint32_t mtu;
    int probe_fd;
    kith_time probe_at_us;
    struct client_path paths[RULESET_PEERS_MAX]; /* by ruleset_peer_index() */
    uint32_t addresses[NETWORK_STATUS_HOST_ADDRESSES_MAX_ITEMS],
        addresses_n; /* for network_status */
};

void client_tunnel_init(struct client_tunnel *t, struct netlink *routes);
void client_tunnel_deinit(struct client_tunnel *t); /* leaves the link */

/* Call before the table is loaded. Sets the link up if the plan has ports and peers, and otherwise removes it. `mtu` is
 * that of the route into WireGuard. With `recheck`, it also repairs what is missing. */
void client_tunnel_apply(struct client_tunnel *t, const struct network_plan *plan, uint32_t mtu,
                         bool recheck);
/* Sets `client_tunnel`, and `keeps_clients` in a copy of the peers. Waits briefly for the first reply of new ones. */
void client_tunnel_fill_plan(struct client_tunnel *t, struct network_plan *plan, struct arena *mem);
/* Call at `probe_at_us`. Returns true if client_tunnel_fill_plan() would now have another result. */
bool client_tunnel_probe(struct client_tunnel *t, const struct network_plan *plan);

#endif
