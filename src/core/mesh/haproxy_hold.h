#ifndef KITH_MESH_HAPROXY_HOLD_H
#define KITH_MESH_HAPROXY_HOLD_H
/*
 * A service that is scaled to zero starts on the first request. Meanwhile HAProxy holds requests for at most
 * HAPROXY_HOLD_S, and at most HAPROXY_HOLD_MOST of them per host. Further requests, and those that time out, get a
 * response that the service is starting. Requests are not held if a fallback answers. Holding needs Lua; without it
 * HAProxy sends that response immediately.
 *
 * Before HAProxy holds a request, it logs a line as for a completed one (requests.h), which signals the demand.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_HOLD      "hold.lua"
#define HAPROXY_HOLD_S    30
#define HAPROXY_HOLD_MOST 256

/* Parts of HAProxy's file: of its global section, backends of their own, and the rules of a service's frontend. Nothing
 * where nothing is held. */
void haproxy_hold_global(struct buf *out, const struct mesh *m);
void haproxy_hold_ways(struct buf *out, const struct mesh *m);
void haproxy_hold_rules(struct buf *out, const struct mesh_service *s);

/* The file that these name. */
void haproxy_hold_file(struct buf *out);

#endif
