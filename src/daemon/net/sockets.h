#ifndef KITH_SHELL_SOCKETS_H
#define KITH_SHELL_SOCKETS_H
/* Creates a peer's ZeroMQ sockets, and documents the reason for each option. */
#include "core/wire/codec.h"
#include "lib/base/time.h"
#include <zmq.h>

/* A message that is larger closes its connection. Answers to a hello carry the member list. */
#define SOCKETS_MAX_PROBE_BYTES (1 << 20)
/* The largest message of the message bus, and what is said with it. */
#define SOCKETS_MAX_GATEWAY_BYTES ((1 << 20) + (128 << 10))
#define SOCKETS_MAX_BYTES         (16 << 20)
#define SOCKETS_HWM               256 /* frames inside libzmq; what waits longer waits in queue.h */
#define SOCKETS_PUB_HWM           4096  /* to a subscriber that is slow; then it misses some */
#define SOCKETS_BACKLOG           1024  /* connections not yet accepted: a cluster starts at once */
#define SOCKETS_HANDSHAKE_MS      10000 /* whoever says nothing is cut off */
/* Connections whose other end vanished silently are found by the kernel: ZeroMQ's own heartbeats wake both
 * ends of every connection, which was most of what an idle peer with many of them cost. */
#define SOCKETS_KEEPALIVE_S       5 /* without traffic: ask */
#define SOCKETS_KEEPALIVE_AGAIN_S 2
#define SOCKETS_VANISHED_MS                                                                        \
    10000 /* no answer, or sent bytes not acknowledged, for so long: closed */
#define SOCKETS_RECONNECT_MS     100 /* first pause; doubles */
#define SOCKETS_RECONNECT_MAX_MS 2000
#define SOCKETS_CONNECT_MS       3000 /* an address that does not answer at all */

/* ZMQ_ZAP_ENFORCE_DOMAIN: libzmq 4.3.4 has this option, its header shows it to builds with drafts only. Without
 * it a socket lets in every key that knows the ring's as long as nobody is bound to be asked (zap.h), be it for
 * microseconds; with it such a handshake fails, and its client tries again. */
#define SOCKETS_ZAP_ENFORCE_DOMAIN 93

/* Keys of one peer as libzmq wants them. */
struct curve {
    bool insecure; /* no CURVE at all: loopback only */
    struct key32 own_public, own_secret;
    struct key32 ring_public; /* zero: not known, nothing can be connected */
    struct key32 ring_secret; /* zero: not known, nothing can be bound */
};

/* An unconnected DEALER, SUB or XSUB; never NULL. id may be empty. Needs ring_public unless insecure. */
void *sockets_client(void *ctx, int type, const struct curve *keys, struct bytes id);

/* An unbound ROUTER or PUB; never NULL. `domain` is what the ZAP handler is asked with; NULL for a
 * socket without CURVE (ipc). */
void *sockets_server(void *ctx, int type, const struct curve *keys, const char *domain);

void sockets_set(void *socket, int option, int value);
/* The same SOCKETS_KEEPALIVE for one connection: libzmq 4.3.4 sets it for tcp:// only, and not for ws://. */
void sockets_keep_alive(int fd);
void sockets_close(void **socket); /* NULL is fine; sets it to NULL */

struct sockets_event {
    int event;      /* ZMQ_EVENT_... */
    uint32_t value; /* descriptor, errno or code, by event */
};

/* A reader of what happens to a socket's connections. It takes any number of events: libzmq's thread waits for
 * a place for the next one, with a lock that closing the socket needs. */
void *sockets_monitor(void *ctx, void *socket, int events);
bool sockets_monitor_read(void *monitor, struct sockets_event *ret);

/* "wrong ring key", "not a ZeroMQ peer", ... for a ZMQ_EVENT_HANDSHAKE_FAILED_*. */
const char *sockets_failure(const struct sockets_event *e);

#endif
