#ifndef KITH_DAEMON_NET_LISTEN_ADDRESSES_H
#define KITH_DAEMON_NET_LISTEN_ADDRESSES_H
/*
 * The addresses of a daemon, from --bind and --advertise. Both may be repeated, the preferred address first.
 *
 *     ADDR                 an IP address: tcp at --port-base
 *     auto                 this host's only address that is neither loopback nor link-local;
 *                          if there are several, the address that routes to the first seed
 *     tcp://ADDR[:PORT]    PORT for probes, PORT + 1 for the PUB, PORT + 4 for state, bulk and clients
 *     ws://ADDR[:PORT]     the same for networks that only pass WebSocket; by default 10 above the tcp ports
 *     ipc://PATH           sockets PATH.probe, PATH.pub and PATH.bulk, for peers on one host
 *
 * The bound addresses are advertised unless --advertise is given: a plain ADDR replaces the host part of the bound
 * addresses (for NAT), and other forms replace the whole list.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define LISTEN_ADDRESSES_MAX 5 /* each takes three of the 16 addresses of a member row */

struct listen_list { /* base URIs for server_sockets_endpoint() */
    const char *bases[LISTEN_ADDRESSES_MAX];
    const char *hosts[LISTEN_ADDRESSES_MAX]; /* the IP address or path of each */
    size_t n;
};

struct listen_options { /* as given by the user; a count of 0 means absent */
    const struct bytes *binds, *advertises;
    uint32_t binds_n, advertises_n;
    const struct bytes *seeds; /* HOST[:PORT] */
    uint32_t seeds_n;
    uint16_t port_base;
};

struct listen_addresses {
    struct listen_list binds, advertised;
    const char *bind, *advertise; /* the first IP address of each list; also passed to services */
    const char *http,             /* ADDR:PORT on the first bound IP address, or NULL */
        *dns;                     /* the same for DNS */
};

/* Returns 0, or 1 with the error in *why. Strings are allocated in `mem`. */
int listen_addresses_parse(struct listen_addresses *ret, const struct listen_options *options,
                           struct arena *mem, struct buf *why);

/* Waits until this host has all the addresses: that of a VPN can appear long after boot. Returns false as soon as
 * `cancel_fd` is readable. */
bool listen_addresses_wait(const struct listen_list *binds, int cancel_fd);

#endif
