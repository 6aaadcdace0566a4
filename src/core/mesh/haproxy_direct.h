#ifndef KITH_MESH_HAPROXY_DIRECT_H
#define KITH_MESH_HAPROXY_DIRECT_H
/*
 * Direct requests: the ingress sends them to the service's own backend, and so saves the connection to the service's
 * frontend. That backend has the retries, limits and timeouts. The ingress takes over the log line and the trace.
 *
 * A request is direct only if neither the route's backend nor the service's frontend would do anything else with it.
 * That depends on the route and its service, and on the moment: a redirect to HTTPS, a service without servers, and
 * a worker that has been replaced all need the usual way.
 */
#include "core/mesh/mesh.h"

/* For the log-format of the ingress: the service of a direct request, and the number of its line for that service. */
#define HAPROXY_DIRECT_SERVICE  "%[var(txn.direct)]"
#define HAPROXY_DIRECT_SEQUENCE "%[sc2_inc_gpc0]"

/* Writes the last rules of the ingress's frontend. They change txn.route, the name of the request's backend. */
void haproxy_direct_write_rules(struct buf *out, struct mesh *m);
/* Writes the section that those rules need. */
void haproxy_direct_write_table(struct buf *out);

#define HAPROXY_DIRECT_FILES 1
void haproxy_direct_add_files(struct haproxy_files *f, struct mesh *m);

#endif
