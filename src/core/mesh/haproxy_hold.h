#ifndef KITH_MESH_HAPROXY_HOLD_H
#define KITH_MESH_HAPROXY_HOLD_H
/*
 * A service that is scaled to zero starts on the first request. Meanwhile HAProxy holds requests for at most
 * HAPROXY_HOLD_S, and at most HAPROXY_HOLD_MAX of them per host. Further requests, and those that time out, get a 503
 * response. Requests are not held if the service has a fallback. Holding needs Lua; without it HAProxy sends the 503
 * immediately.
 *
 * Before HAProxy holds a request, it logs a line as for a completed one (requests.h), which signals the demand.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_HOLD     "hold.lua"
#define HAPROXY_HOLD_S   30
#define HAPROXY_HOLD_MAX 256

/* These write parts of the configuration: extra backends, and the rules of a service's frontend.
 * They write nothing unless a service scales to zero. */
void haproxy_hold_write_backends(struct buf *out, const struct mesh *m);
void haproxy_hold_write_rules(struct buf *out, const struct mesh_service *s);

/* Writes the Lua script HAPROXY_HOLD. */
void haproxy_hold_write_script(struct buf *out);

/* Whether a service needs the script. */
bool haproxy_hold_is_used(const struct mesh *m);

#endif
