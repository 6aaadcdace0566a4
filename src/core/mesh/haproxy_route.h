#ifndef KITH_MESH_HAPROXY_ROUTE_H
#define KITH_MESH_HAPROXY_ROUTE_H
/*
 * What a route of the ingress does with a request. Each route is a backend, whose only server is the frontend of its
 * service. A header tells that frontend what it cannot see: "STAMP PORT private|public URI".
 *
 * After a reload, the old worker handles one more request on each open connection, by its outdated routes. STAMP
 * identifies the routes and passwords, so that a protected service can make such a client ask again.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_ROUTE_HEADER      "kith-route"
#define HAPROXY_DROP_ROUTE_HEADER "  http-request del-header " HAPROXY_ROUTE_HEADER "\n"
/* HTTP/2 can name other hosts, in :authority and in further Host headers, than the one that chose the route. */
#define HAPROXY_SINGLE_HOST "  http-request set-header host %[req.fhdr(host)]\n"

/* Whether the service has routes, and all are valid. Otherwise none of them may be written. */
bool haproxy_route_is_served(const struct mesh_service *s);
bool haproxy_route_has_protected(const struct mesh_service *s);

/* The name of the backend of the route with this index. */
const char *haproxy_route_backend(const struct mesh_service *s, uint32_t route, struct arena *mem);
/* Writes that backend. It reads the variables of haproxy_forwarded.h and haproxy_https.h. */
void haproxy_route_write_backend(struct buf *out, const struct mesh *m,
                                 const struct mesh_service *s, uint32_t route);

/* Writes a regex of route_regex.h, without quotes in it, and with a bound on the work for a match. */
void haproxy_route_write_regex(struct buf *out, struct bytes regex);

/* These write rules of the service's frontend: the first before its fallbacks, the second before its canaries. */
void haproxy_route_write_arrival(struct buf *out, const struct mesh_service *s);
void haproxy_route_write_ports(struct buf *out, const struct mesh_service *s);

#endif
