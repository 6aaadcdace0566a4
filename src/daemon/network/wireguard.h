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
    /* If not NULL, sets key and port, and first removes all peers. */
    const struct network_plan *device;
    const struct tunnel_peer *peer; /* NULL: none */
    bool remove;                    /* remove `peer` instead of adding or updating it */
    bool keepalive;                 /* send keepalives to `peer` */
};

/* 0 or a positive errno. */
int wireguard_apply(const struct wireguard_change *change);

#endif
