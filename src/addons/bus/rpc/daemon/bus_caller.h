#ifndef KITH_BUS_CALLER_H
#define KITH_BUS_CALLER_H
/*
 * The RPC client of `kith bus call` and `kith bus call many`: it connects, sends calls, and detects lost calls. A lost
 * call is sent again only if its function is pure or idempotent. Rules also use the functions that take no `struct
 * caller`.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/async_call.h"
#include "addons/bus/rpc/call_route.h"

#define CALLER_GONE "the instance that handled it is gone; the call may have completed"
#define CALLER_STORED                                                                              \
    "a queue or stream accepts that subject, and stored the call as a message: rename the function"

struct caller {
    struct bus_link bus; /* bus.nats is NULL after a failed reconnect. */
    struct function_book book;
    bool uses_versions; /* A range or the cache depends on the book, so it is kept current. */
    kith_time reload_us;
    kith_time deadline_us;
    kith_time workers_back_us; /* Workers that lost the same server have reconnected by then. */
    struct buf headers;
    uint64_t last_token;
    struct call_cache *cache; /* results of pure functions, for caller_call_many() */
};

int caller_open(struct caller *c, struct connection *conn);
void caller_close(struct caller *c);
/* Call between requests. Restarts the timeout, and may reload the book, which invalidates all routes. */
void caller_begin_request(struct caller *c);
/* Connects to another server after a loss. Responses to earlier calls do not arrive there. */
int caller_reconnect(struct caller *c);

void caller_post(struct caller *c, const struct call_route *route, struct bytes payload,
                 uint64_t token);
/* Adds the headers of the route to `headers`, and queues the call. */
void caller_post_routed(struct nats *n, const struct call_route *route, struct buf *headers,
                        struct bytes payload, uint64_t token);
/* Subscribe to the heartbeats for this connection's calls; recognize such a heartbeat, and get its call's token. */
void caller_watch_heartbeats(struct nats *n);
bool caller_is_heartbeat(const struct nats *n, const struct nats_frame *f, uint64_t *token);
/* If the route had no responders, advances it, and returns whether to send the call there now. */
bool caller_should_reroute(const struct caller *c, struct call_route *route,
                           const struct nats_frame *f);
/* Whether to retry a call that had no responders, because its workers may still be reconnecting too. */
bool caller_should_retry(const struct caller *c, const struct call_route *route,
                         const struct nats_frame *f);
/* Whether a stream acknowledged the call as a message: CALLER_STORED. */
bool caller_is_stream_ack(const struct nats_frame *f);
/* Returns true, with the reason in *why, if the frame is an error instead of a result. */
bool caller_is_refused(const struct call_route *route, const struct nats_frame *f, struct buf *why);

/* Parses JSON from the user. NULL: it is invalid, which has been reported as a usage error. */
json_t *caller_parse(const char *text, size_t len);

/* Finds the first route of NAME or NAME@RANGE. Like the next, it returns an exit status, and has reported any error. */
int caller_route(struct caller *c, const char *target, struct call_route *ret);
/* Calls a function, and waits for the result, which is borrowed until the next call. The payload is JSON, unless the
 * function has an input_type. *route becomes the route that has responded. */
int caller_call(struct caller *c, struct call_route *route, struct bytes payload,
                struct bytes *ret);

/* Makes the calls of a request of addons/bus/rpc/call_graph.h, each as soon as its arguments are known. On KITH_DONE
 * *ret is the new response, which also lists the calls that have failed. Other errors have been reported. */
int caller_call_many(struct caller *c, const json_t *request, json_t **ret);

#endif
