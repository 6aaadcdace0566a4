#ifndef KITH_BUS_JETSTREAM_REQUEST_H
#define KITH_BUS_JETSTREAM_REQUEST_H
/* A request to JetStream from the gateway's loop. It is repeated while the bus has no leader or no connection, so it
 * must be harmless to repeat. */
#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/nats/bus_link.h"

#define JETSTREAM_TIMEOUT (15 * KITH_SEC) /* A leader election takes 4 to 9 s. */

struct jetstream_response {         /* borrowed during the callback */
    const struct nats_frame *frame; /* NULL: it failed */
    const json_t *body;
    struct bus_refusal refusal; /* after a failure; the code is BUS_UNAVAILABLE after the timeout */
};

struct jetstream_request { /* The owner embeds it, zeroed. */
    struct nats_message message;
    void (*on_done)(struct gateway *g, void *user, const struct jetstream_response *r);
    /* May be set after sending. Called after each attempt that got no response from JetStream. */
    void (*on_silence)(struct gateway *g, void *user);
    void *user;
    kith_time deadline_us;
    struct gateway_request attempt;
    struct gateway_timer pause;
};

/* `m` must stay valid until the callback, which is always made. */
void jetstream_request_send(struct gateway *g, struct jetstream_request *r, struct nats_message m,
                            void (*on_done)(struct gateway *g, void *user,
                                            const struct jetstream_response *r),
                            void *user);

#endif
