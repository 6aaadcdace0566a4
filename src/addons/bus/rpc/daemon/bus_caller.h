#ifndef KITH_BUS_CALLER_H
#define KITH_BUS_CALLER_H
/*
 * The RPC client of `kith call` and `kith call many`: it connects, sends calls, and detects lost calls. A lost call is
 * sent again only if its function is pure or idempotent. Rules also use the functions that take no `struct caller`.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/async_call.h"
#include "addons/bus/rpc/function_book.h"

#define CALLER_GONE "the instance that handled it is gone; the call may have completed"
#define CALLER_STORED                                                                              \
    "a queue or stream accepts that subject, and stored the call as a message: rename the function"

struct caller {
    struct bus_link bus; /* bus.nats is NULL after a failed reconnect. */
    struct function_book book;
    kith_time deadline_us;
    kith_time workers_back_us; /* Workers that lost the same server have reconnected by then. */
    struct buf headers;
    uint64_t last_token;
    struct call_cache *cache; /* results of pure functions, for caller_call_many() */
};

int caller_open(struct caller *c, struct connection *conn);
void caller_close(struct caller *c);
void caller_reset_deadline(struct caller *c); /* Restarts the timeout for the next call. */
/* Connects to another server after a loss. Responses to earlier calls do not arrive there. */
int caller_reconnect(struct caller *c);

void caller_post(struct caller *c, const char *function, const char *text, uint64_t token);
/* Subscribe to the heartbeats for this connection's calls; recognize such a heartbeat, and get its call's token. */
void caller_watch_heartbeats(struct nats *n);
bool caller_is_heartbeat(const struct nats *n, const struct nats_frame *f, uint64_t *token);
/* Whether a call with an unknown outcome may be retried. */
bool caller_may_repeat(const struct caller *c, const char *function);
/* Whether to retry a call that had no responders, because its workers may still be reconnecting too. */
bool caller_should_retry(const struct caller *c, const char *function, const struct nats_frame *f);
/* Whether a stream acknowledged the call as a message: CALLER_STORED. */
bool caller_is_stream_ack(const struct nats_frame *f);
/* Returns true, with the reason in *why, if the frame is an error instead of a result. */
bool caller_is_refused(const struct caller *c, const char *function, const struct nats_frame *f,
                       struct buf *why);

/* Parses JSON from the user. NULL: it is invalid, which has been reported as a usage error. */
json_t *caller_parse(const char *text, size_t len);

/* Calls a function with the JSON `text`, and waits for the result, which is borrowed until the next call. Returns an
 * exit status, and has reported any error. */
int caller_call(struct caller *c, const char *function, const char *text, struct bytes *ret);

/* Makes the calls of a request of addons/bus/rpc/call_graph.h, each as soon as its arguments are known. On KITH_DONE
 * *ret is the new response, which also lists the calls that have failed. Other errors have been reported. */
int caller_call_many(struct caller *c, const json_t *request, json_t **ret);

#endif
