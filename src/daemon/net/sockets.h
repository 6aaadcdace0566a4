#ifndef KITH_SHELL_SOCKETS_H
#define KITH_SHELL_SOCKETS_H
/* Creates a peer's ZeroMQ sockets, and documents the reason for each option. */
#include "core/wire/codec.h"
#include "lib/base/time.h"
#include <zmq.h>

/* A larger message closes its connection. The limit must fit the response to a hello, which carries the member list. */
#define SOCKETS_MAX_PROBE_BYTES (1 << 20)
/* The largest message of the message bus, plus its metadata. */
#define SOCKETS_MAX_GATEWAY_BYTES ((1 << 20) + (128 << 10))
#define SOCKETS_MAX_BYTES         (16 << 20)
#define SOCKETS_HWM               256   /* frames queued in libzmq; the rest wait in queue.h */
#define SOCKETS_PUB_HWM           4096  /* beyond this, a slow subscriber misses frames */
#define SOCKETS_BACKLOG           1024  /* large, since a whole cluster may start together */
#define SOCKETS_HANDSHAKE_MS      10000 /* a silent client is then disconnected */
/* TCP keepalive detects dead connections. ZeroMQ's own heartbeats would wake both ends of every connection, which
 * would be most of the cost of an idle peer with many connections. */
#define SOCKETS_KEEPALIVE_S       5 /* idle time before the first probe */
#define SOCKETS_KEEPALIVE_INTVL_S 2
/* A connection is closed if its probes or data stay unacknowledged for this long. */
#define SOCKETS_USER_TIMEOUT_MS  10000
#define SOCKETS_RECONNECT_MS     100 /* initial backoff; doubles */
#define SOCKETS_RECONNECT_MAX_MS 2000
#define SOCKETS_CONNECT_MS       3000 /* timeout for an unresponsive address */

/* ZMQ_ZAP_ENFORCE_DOMAIN. libzmq 4.3.4 supports it, but declares it only in draft builds. Without it, a socket
 * accepts any client that knows the ring's public key whenever no ZAP handler is bound (zap.h), even for
 * microseconds. With it, such a handshake fails and the client retries. */
#define SOCKETS_ZAP_ENFORCE_DOMAIN 93

/* A peer's CURVE keys. The ring key is the server key that all members share. */
struct curve {
    bool insecure; /* no CURVE at all: loopback only */
    struct key32 own_public, own_secret;
    struct key32 ring_public; /* while zero, no connection can be made */
    struct key32 ring_secret; /* while zero, no CURVE socket can be bound */
};

/* An unconnected DEALER, SUB or XSUB; never NULL. id may be empty. Needs ring_public unless insecure. */
void *sockets_new_client(void *ctx, int type, const struct curve *keys, struct bytes id);

/* Returns an unbound ROUTER or PUB; never NULL. `domain` is its ZAP domain, or NULL for a socket without CURVE
 * (ipc). */
void *sockets_new_server(void *ctx, int type, const struct curve *keys, const char *domain);

void sockets_set(void *socket, int option, int value);
/* Applies the keepalive settings to one connection. libzmq 4.3.4 does so only for tcp://, not for ws://. */
void sockets_keep_alive(int fd);
void sockets_close(void **socket); /* *socket may be NULL, and is set to NULL */

struct sockets_event {
    int event;      /* ZMQ_EVENT_... */
    uint32_t value; /* descriptor, errno or code, by event */
};

/* Returns a monitor for a socket's connection events. Its queue is unbounded: on a full queue, libzmq's thread would
 * block while holding a lock that is needed to close the socket. */
void *sockets_new_monitor(void *ctx, void *socket, int events);
bool sockets_monitor_read(void *monitor, struct sockets_event *ret);

/* Describes a ZMQ_EVENT_HANDSHAKE_FAILED_* event with a static string, such as "wrong ring key". */
const char *sockets_describe_failure(const struct sockets_event *e);

#endif
