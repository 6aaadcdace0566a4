#ifndef KITH_WIRE_ROUTE_LOOKUP_H
#define KITH_WIRE_ROUTE_LOOKUP_H
/* Finds the route that the ingress would choose for a request. */
#include "core/wire/route_rules.h"
#include "lib/base/arena.h"

#define ROUTE_LOOKUP_NAMED_RANK ((size_t)4096) /* only a route for all names ranks lower */

struct route_choice {
    size_t rank; /* how specific the route is; 0: there is none */
    struct route_spec route;
};

/* `mesh` may be NULL. */
struct route_choice route_lookup(const struct mesh_spec *mesh, struct bytes name,
                                 struct bytes path);

/* Returns a name and path, in `mem`, that `next` serves without its current authentication or allowlist; or NULL. */
const char *route_lookup_exposed(const struct mesh_spec *current, const struct mesh_spec *next,
                                 struct arena *mem);

#endif
