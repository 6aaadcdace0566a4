#ifndef KITH_SHELL_DIAL_H
#define KITH_SHELL_DIAL_H
/*
 * One outgoing connection: a DEALER or SUB, its monitor, and its backoff.
 *
 * libzmq reconnects automatically after a connection broke or was refused. After a failed handshake it may stop
 * permanently, and after a refused key (ZAP 400) it always does, while sends report success and are lost. In that case
 * this module recreates the socket, after a delay that doubles from 200 ms to 3 s.
 *
 * A refused connection is reported as closed, once until it is established: a live host refuses it immediately when its
 * daemon is gone.
 *
 * Over WebSocket, libzmq 4.3.4 reports two handshakes, that of WebSocket and then ZeroMQ's. Only the second counts.
 * With CURVE over WebSocket a SUB's subscription is also lost. So an XSUB is used, which sends a subscription message
 * each time the connection comes up.
 */
#include "daemon/net/sockets.h"
#include "daemon/pollset.h"
#include "lib/base/time.h"

#define DIAL_BACKOFF_US (200 * KITH_MS)
/* Short, since a new member's admission spreads quickly. */
#define DIAL_BACKOFF_MAX_US (3 * KITH_SEC)
#define DIAL_BUDGET         32 /* frames taken from one socket in one turn */

struct dial {
    void *ctx;
    int type;
    char *uri;      /* owned */
    uint8_t id[64]; /* routing id, for a DEALER */
    size_t id_len;
    void *socket, *monitor;   /* NULL while it waits for retry_at_us */
    bool websocket, ws_ready; /* ws_ready: the WebSocket handshake is complete */
    bool up;
    bool down_reported;    /* DIAL_DOWN was reported since it was last up */
    kith_time retry_at_us; /* KITH_NEVER: nothing to retry */
    kith_time backoff_us;
    struct pollset_item item, monitor_item; /* in `set` while it is open */
    struct pollset *set;
    pollset_callback *on_readable, *on_event; /* the second callback must call dial_next_event() */
    void *arg;
    unsigned budget; /* frames that may still be taken this turn */
};

struct dial_config {
    void *ctx;
    struct pollset *set;
    int type; /* ZMQ_DEALER, ZMQ_SUB */
    pollset_callback *on_readable, *on_event;
    void *arg;
};

/* The struct must not move afterwards. Copies `uri` and `id`. */
void dial_init(struct dial *d, const struct dial_config *c, struct bytes uri, struct bytes id);
void dial_deinit(struct dial *d);

/* Opens the socket if it is closed, its backoff has expired, and the required keys are known. Returns 0, or 1 for an
 * invalid URI. */
int dial_open(struct dial *d, const struct curve *keys, kith_time now_us);
void dial_close(struct dial *d); /* it can be reopened immediately, such as with new keys */

enum dial_event {
    DIAL_NOTHING,
    DIAL_UP,
    DIAL_DOWN, /* disconnected, or the connection attempt failed */
    DIAL_FAILED,
};

/* Returns the next event from the socket's monitor. For DIAL_FAILED, a failed handshake, *ret_why is a static
 * description, and the socket may have been closed. */
enum dial_event dial_next_event(struct dial *d, kith_time now_us, const char **ret_why);

#endif
