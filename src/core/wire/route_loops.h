#ifndef KITH_WIRE_ROUTE_LOOPS_H
#define KITH_WIRE_ROUTE_LOOPS_H
/* Finds redirects that never end, by following them as a client would. It does not evaluate regular expressions. */
#include "core/wire/route_rules.h"

/* Returns the mesh settings of another service that may have a route for this name and path, or NULL. */
typedef const struct mesh_spec *route_loops_lookup(const void *arg, struct bytes name,
                                                   struct bytes path);

/* Starts at each of mesh->routes, which must pass route_rules_check(). `lookup` may be NULL. */
struct route_problem route_loops_check(const struct mesh_spec *mesh, route_loops_lookup *lookup,
                                       const void *arg);

#endif
