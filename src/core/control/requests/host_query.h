#ifndef KITH_CONTROL_HOST_QUERY_H
#define KITH_CONTROL_HOST_QUERY_H
/*
 * Tracks host queries: client requests that only one particular host can serve, such as those for an instance's log
 * (logs.h), stored metrics (control_metrics.h) or `kith exec`. That host passes any I/O to its daemon as an effect, and
 * responds when the result arrives as an event. Any other host proxies the request there in a `forward` message, and
 * relays the response. The number of queries in flight is limited, and each has a timeout.
 */
#include "core/state/turn.h"

#define HOST_QUERIES_MAX   64
#define HOST_QUERY_TIMEOUT (10 * KITH_SEC)

struct context;

/* One request in flight. */
struct host_query {
    uint64_t id;          /* id of the local read, or correlation id of the forwarded request */
    struct ulid instance; /* the local instance that the request targets */
    char service[GET_LOGS_SERVICE_MAX + 1]; /* if set, the log must belong to this service */
    char stack[GET_LOGS_STACK_MAX + 1];     /* see logs_match_stack() */
    struct ulid node;                       /* the host forwarded to; zero for a local read */
    struct ulid volume, generation; /* the incident that a success closes (catalog/incidents.h) */
    struct ulid retained;           /* the data that it restores */
    uint64_t route;                 /* return route to the requester */
    uint64_t correlation;
    bool forwarded;       /* the requester is another host, acting for its client */
    bool hides_output;    /* the client may not read health check output (common/check_text.h) */
    kith_time timeout_us; /* HOST_QUERY_TIMEOUT; may be changed before host_query_register() */
    kith_time deadline_us;
};

struct host_queries { /* zero-initialize for an empty set */
    struct host_query pending[HOST_QUERIES_MAX];
    uint32_t count;
    uint64_t last_id;
};

/* Prepares a query without registering it. `forwarded` is set if the request arrived inside a `forward` message. */
struct host_query host_query_begin(struct host_queries *queries, const struct incoming *in,
                                   bool forwarded);

/* Responds to the requester. A registered query must first be removed with host_query_take(). */
void host_query_reply(struct turn *t, const struct host_query *query, enum wire_kind kind,
                      struct bytes payload);
void host_query_fail(struct turn *t, const struct host_query *query, enum fail_code code,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Registers a copy of the query, and starts its timeout. If too many are in flight, fails the request and returns
 * false. */
bool host_query_register(struct host_queries *queries, struct context *c, struct turn *t,
                         struct host_query *query);
/* Registers the query and forwards the request to query->node, or fails the request. */
void host_query_forward(struct host_queries *queries, struct context *c, struct turn *t,
                        const struct incoming *in, struct host_query *query, enum wire_kind kind);

/* Resolves `what` (find_instance.h). If the instance is local, sets query->instance and returns true. Otherwise
 * forwards the request as `kind`, or fails it, and returns false. */
bool host_query_route_instance(struct host_queries *queries, struct context *c, struct turn *t,
                               const struct incoming *in, struct host_query *query,
                               struct bytes what, enum wire_kind kind);
/* Returns true if `node` is this host. Otherwise forwards or fails the request. */
bool host_query_route_host(struct host_queries *queries, struct context *c, struct turn *t,
                           const struct incoming *in, struct host_query *query,
                           const struct ulid *node, enum wire_kind kind);

/* Removes a query and copies it to *ret. Returns false if the id is unknown, as after a timeout. */
bool host_query_take(struct host_queries *queries, uint64_t id, struct host_query *ret);
/* Relays the response to a forwarded request. */
void host_query_relay_response(struct host_queries *queries, struct turn *t,
                               const struct incoming *in);
/* Fails expired requests. Returns the next deadline. */
kith_time host_query_reconcile(struct host_queries *queries, const struct context *c,
                               struct turn *t);

#endif
