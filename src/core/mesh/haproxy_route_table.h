#ifndef KITH_MESH_HAPROXY_ROUTE_TABLE_H
#define KITH_MESH_HAPROXY_ROUTE_TABLE_H
/*
 * Selects the route of a request. The names and paths are in maps, which HAProxy keeps as trees, so a request does not
 * pay for unrelated routes.
 *
 * Routes match the path as it was sent, but an application may read /%41dmin;x as /admin. So on a name with a
 * protected route, the path is also looked up in a "loose" form, which ignores everything that some application
 * ignores. A request is refused if the two lookups disagree. The path itself is never normalized.
 */
#include "core/mesh/mesh.h"

/* These write frontend rules. If no route has the exact name, the first replaces txn.name with its wildcard, or else
 * with INGRESS_ANY_NAME. The second sets txn.route to the name of a backend, if a route matches. */
void haproxy_route_table_write_name(struct buf *out, struct mesh *m);
void haproxy_route_table_write_path(struct buf *out, struct mesh *m);

#define HAPROXY_ROUTE_TABLE_FILES 3
void haproxy_route_table_add_files(struct haproxy_files *f, struct mesh *m);

#endif
