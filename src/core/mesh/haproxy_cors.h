#ifndef KITH_MESH_HAPROXY_CORS_H
#define KITH_MESH_HAPROXY_CORS_H
/*
 * Cross-origin resource sharing for a route (Fetch Standard, 3.3). The ingress responds to a preflight itself, before
 * any authentication, because a browser sends no credentials with it. All other responses get the headers, including
 * the ingress's own refusals, so that a script can read their status.
 */
#include "core/wire/gen/service.h"

/* Writes the rules for the backend of the route; nothing if CORS is off. */
void haproxy_cors_write_rules(struct buf *out, const struct route_cors *cors);

#endif
