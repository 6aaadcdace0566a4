#ifndef KITH_GATEWAY_HTTP_H
#define KITH_GATEWAY_HTTP_H
/*
 * The HTTP server for callers. It reads a whole request, identifies its caller, limits what one stack can have in
 * progress, and passes the request to gateway_routes.h. A route responds exactly once, at any later time.
 */
#include "addons/bus/gateway/daemon/gateway.h"
#include "addons/bus/gateway/gateway_error.h"

#define GATEWAY_BODY_MAX 1000000u /* leaves room for headers in a message of the bus */

struct http_exchange { /* It and all that it refers to are valid until the response. */
    const char *method;
    const char *path; /* decoded */
    struct bytes body;
    const struct gateway_instance *caller;
};

/* Both return an empty value if there is none. */
struct bytes gateway_http_header(const struct http_exchange *x, const char *name);
struct bytes gateway_http_query(const struct http_exchange *x, const char *name);

struct http_reply {
    unsigned status;
    struct bytes type; /* empty: JSON */
    struct bytes body;
    struct {
        const char *name, *value;
    } headers[2]; /* optional */
};

/* Both copy their arguments. */
void gateway_http_respond(struct gateway *g, struct http_exchange *x,
                          const struct http_reply *reply);
void gateway_http_fail(struct gateway *g, struct http_exchange *x, enum gateway_error error,
                       const char *why);

/* ---- for the loop ---- */

bool gateway_http_start(struct gateway *g); /* false: libmicrohttpd fails */
/* Takes the connections that wait at a listening socket. */
void gateway_http_accept(struct gateway *g, int listen_fd);
/* Serves the connections. Returns when to call again at the latest. */
kith_time gateway_http_run(struct gateway *g, bool is_readable);
/* Call after each poll of the daemon: requests of unknown callers wait for it. */
void gateway_http_on_poll(struct gateway *g);

#endif
