#ifndef KITH_DAEMON_WIREGUARD_H
#define KITH_DAEMON_WIREGUARD_H
/*
 * Configures a WireGuard link: the kernel's by generic netlink (linux/wireguard.h), or wireguard-go's by its control
 * socket (https://www.wireguard.com/xplatform/).
 */
#include "core/wire/gen/network.h"

#define WIREGUARD_KEEPALIVE_S 25u

struct wireguard_change {
    const char *link;
    const struct network_plan
        *device; /* sets key and port, and removes all peers first; NULL: keeps them */
    const struct tunnel_peer *peer; /* NULL: none */
    bool remove;                    /* the peer, instead of adding or updating it */
    bool keepalive;                 /* towards the peer */
};

/* 0 or a positive errno. */
int wireguard_change(const struct wireguard_change *change);

#endif
