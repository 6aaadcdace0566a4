#ifndef KITH_DAEMON_NET_LISTEN_ADDRESSES_H
#define KITH_DAEMON_NET_LISTEN_ADDRESSES_H
/*
 * The addresses of a daemon, from --bind and --advertise. Both may be repeated, the preferred address first.
 *
 *     ADDR                 an IP address: tcp at --port-base
 *     auto                 this host's only address that is neither loopback nor link-local; of several the one towards
 *                          the first seed
 *     tcp://ADDR[:PORT]    PORT for probes, PORT + 1 the PUB, PORT + 4 for state, bulk and clients
 *     ws://ADDR[:PORT]     the same over WebSocket, for where only that comes through; 10 above the tcp ports
 *     ipc://PATH           sockets PATH.probe, PATH.pub and PATH.bulk, for peers on one host
 *
 * The bound addresses are advertised unless --advertise is given: a plain ADDR replaces the host part of the bound
 * addresses (for NAT), and other forms replace the whole list.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define LISTEN_ADDRESSES_MAX 5 /* three addresses each in a member row, which holds 16 */

struct listen_list { /* bases, as server_sockets_endpoint() takes them */
    const char *bases[LISTEN_ADDRESSES_MAX];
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
    const char *bind,
        *advertise; /* the address of the first of each that has one: services get it too */
    const char
        *http, /* ADDR:PORT for HTTP, beside the first that is bound; NULL: none has an address */
        *dns;  /* the same for DNS */
};

/* Returns 0, or 1 with the error in *why. Strings are allocated in `mem`. */
int listen_addresses_read(struct listen_addresses *ret, const struct listen_options *options,
                          struct arena *mem, struct buf *why);

#endif
