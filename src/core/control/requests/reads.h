#ifndef KITH_CONTROL_READS_H
#define KITH_CONTROL_READS_H
/*
 * Tracks host queries: client requests that only one particular host can serve, such as those for an instance's log
 * (logs.h), stored metrics (control_metrics.h) or `kith exec`. That host passes any I/O to its daemon as an effect, and
 * responds when the result arrives as an event. Any other host proxies the request there in a `forward` message, and
 * relays the response. The number of queries in flight is limited, and each has a timeout.
 */
#include "core/state/turn.h"

#define READS_MAX     64
#define READS_TIMEOUT (10 * KITH_SEC)

struct context;

/* One request in flight. */
struct read_wait {
    uint64_t id;          /* id of the local read, or correlation id of the forwarded request */
    struct ulid instance; /* the local instance that the request targets */
    char service[GET_LOGS_SERVICE_MAX + 1]; /* if set, the log must belong to this service */
    struct ulid node;                       /* the host forwarded to; zero for a local read */
    uint64_t route;                         /* return route to the requester */
    uint64_t correlation;
    bool forwarded;       /* the requester is another host, acting for its client */
    bool hides_output;    /* the client may not read health check output (common/check_text.h) */
    kith_time timeout_us; /* READS_TIMEOUT; may be changed before reads_add() */
    kith_time deadline_us;
};

struct reads { /* zero-initialize for an empty set */
    struct read_wait waits[READS_MAX];
    uint32_t count;
    uint64_t last_id;
};

/* Prepares a query without registering it. `forwarded` is set if the request arrived inside a `forward` message. */
struct read_wait reads_begin(struct reads *r, const struct incoming *in, bool forwarded);

/* Responds to the requester. A registered query must first be removed with host_query_take(). */
void reads_reply(struct turn *t, const struct read_wait *w, enum wire_kind kind,
                 struct bytes payload);
void reads_fail(struct turn *t, const struct read_wait *w, enum fail_code code, const char *format,
                ...) __attribute__((format(printf, 4, 5)));

/* Registers a copy of the query, and starts its timeout. If too many are in flight, fails the request and returns
 * false. */
bool reads_add(struct reads *r, struct context *c, struct turn *t, struct read_wait *w);
/* Registers the query and forwards the request to query->node, or fails the request. */
void reads_forward(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                   struct read_wait *w, enum wire_kind kind);

/* Resolves `what` (find_instance.h). If the instance is local, sets query->instance and returns true. Otherwise
 * forwards the request as `kind`, or fails it, and returns false. */
bool reads_route_instance(struct reads *r, struct context *c, struct turn *t,
                          const struct incoming *in, struct read_wait *w, struct bytes what,
                          enum wire_kind kind);
/* Returns true if `node` is this host. Otherwise forwards or fails the request. */
bool reads_route_host(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                      struct read_wait *w, const struct ulid *node, enum wire_kind kind);

/* Removes a query and copies it to *ret. Returns false if the id is unknown, as after a timeout. */
bool reads_take(struct reads *r, uint64_t number, struct read_wait *ret);
/* Relays the response to a forwarded request. */
void reads_relay_response(struct reads *r, struct turn *t, const struct incoming *in);
/* Fails expired requests. Returns the next deadline. */
kith_time reads_reconcile(struct reads *r, const struct context *c, struct turn *t);

#endif
