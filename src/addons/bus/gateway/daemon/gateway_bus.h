#ifndef KITH_GATEWAY_BUS_H
#define KITH_GATEWAY_BUS_H
/*
 * The gateway's connection to the message bus, and asynchronous requests on it, such as those of JetStream.
 *
 * It prefers the server of its own host. When the connection is lost, all requests fail, subscriptions are gone, and
 * the next server is tried. Only connecting blocks the loop, for at most two seconds at a time.
 */
#include "addons/bus/gateway/daemon/gateway_timer.h"
#include "addons/bus/nats/nats.h"

struct gateway_request { /* The owner embeds it, zeroed but for the first three members. */
    /* Called once. The frame is borrowed, and is NULL after the deadline or the loss of the connection. Its status
     * may say that there are no responders. */
    void (*on_reply)(struct gateway *g, void *user, const struct nats_frame *f);
    void (*on_heartbeat)(struct gateway *g, void *user, bool queued); /* may be NULL */
    void *user;
    uint64_t token; /* 0: not pending */
    struct gateway_timer timer;
    TREE_ENTRY(gateway_request) by_token;
};

/* For nats_publish() and nats_subscribe(), whose output the loop flushes. NULL while there is no connection. */
struct nats *gateway_bus_nats(const struct gateway *g);

/* Sends a request, and cancels any that `r` still awaits. Returns false, without a callback, if there is no
 * connection or the message is too large. */
bool gateway_bus_request(struct gateway *g, struct gateway_request *r, struct nats_message m,
                         kith_time deadline_us);
/* The same, for a message that the caller sends with nats_post() and the returned token. */
uint64_t gateway_bus_expect(struct gateway *g, struct gateway_request *r, kith_time deadline_us);
void gateway_bus_cancel(struct gateway *g, struct gateway_request *r); /* It need not be pending. */

/* ---- for the loop ---- */

void gateway_bus_start(struct gateway *g);
/* Takes an encoded `bus`, and connects unless there is a connection. */
void gateway_bus_on_details(struct gateway *g, struct bytes encoded);
/* Handles received messages. Returns true if more may be waiting. */
bool gateway_bus_receive(struct gateway *g);
/* Sends what is queued, as far as the socket takes it. Returns true if all is sent. */
bool gateway_bus_flush(struct gateway *g);

#endif
