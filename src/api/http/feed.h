#ifndef KITH_HTTP_FEED_H
#define KITH_HTTP_FEED_H
/*
 * The HTTP thread's own pub/sub subscription: one topic, with a lease that the thread renews. Messages go to a callback
 * as they arrive, and are acknowledged to the peer (the daemon's cluster thread). The subscriptions of clients are in
 * messages.h.
 */
#include "api/http/exchange.h"

#define FEED_NUMBER 1u /* subscription number, below those of messages.c */

struct peer_rpc;

typedef void feed_message_fn(struct hub *hub, struct bytes payload);

struct feed { /* set the first four fields and zero the rest */
    struct hub *hub;
    struct peer_rpc *rpc;
    const char *topic;
    feed_message_fn *on_message;
    uint64_t received, acked; /* message counts */
    kith_time renew_at_us;    /* when to subscribe or renew next */
};

/* Subscribes, or renews the lease, when that is due. */
void feed_renew_if_due(struct feed *f);
/* Handles a message from the peer. Returns false if it is not for this subscription. */
bool feed_handle_message(struct feed *f, enum wire_kind kind, struct bytes payload);

#endif
