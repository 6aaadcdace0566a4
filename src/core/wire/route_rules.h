#ifndef KITH_WIRE_ROUTE_RULES_H
#define KITH_WIRE_ROUTE_RULES_H
/* Which routes of the ingress are valid. Service files, the daemon and the mesh apply the same rules. */
#include "core/wire/gen/service.h"

#define ROUTE_RATE_MAX 1000000u

struct route_problem {
    const char *key;  /* of the route in a service file; NULL: there is no problem */
    const char *text; /* static */
    uint32_t route;   /* its index */
};

/* Returns the first problem of mesh->routes. Does not check their ports, or anything outside the service. */
struct route_problem route_rules_check(const struct mesh_spec *mesh);

/* Whether the route refuses some clients. */
bool route_is_protected(const struct route_spec *r);
bool route_always_redirects(const struct route_spec *r);
/* Whether a port of the service expects HTTP/2. `port` is as in a route: empty for the port of the mesh. */
bool route_port_uses_http2(const struct mesh_spec *mesh, struct bytes port);
/* Whether any port does. */
bool route_any_uses_http2(const struct mesh_spec *mesh);
bool route_has_cors(const struct route_cors *cors);

/* A rate limit as a sliding window. */
struct route_window {
    uint32_t requests;
    uint64_t ms;
};
struct route_window route_rate_window(const struct route_rate_limit *limit);

/* The parts of route_redirect.url. Each may be empty. `path` includes the query. */
struct route_url {
    struct bytes scheme, host, path;
};
struct route_url route_url_split(struct bytes url);

#endif
