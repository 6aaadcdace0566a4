#ifndef KITH_MESH_HAPROXY_AUTH_H
#define KITH_MESH_HAPROXY_AUTH_H
/*
 * Basic and forward authentication of routes. The actions of auth.lua set a variable on success, and the next rule
 * refuses every request without it. So an error in the script, or a HAProxy without Lua, admits nobody.
 */
#include "core/mesh/mesh.h"

/* A condition for the frontend of a service: the request asks it for forward authentication. */
#define HAPROXY_AUTH_REQUEST "{ req.fhdr(kith-route) -m str auth }"

/* Whether a route needs the script. */
bool haproxy_auth_is_used(const struct mesh *m);
#define HAPROXY_AUTH_SCRIPT "auth.lua"
/* Whether a route asks this service. Its fallback must not respond then, because that would admit the client. */
bool haproxy_auth_is_asked(const struct mesh *m, const struct mesh_service *target);

/* Writes the sections with the users of the service's routes. */
void haproxy_auth_write_users(struct buf *out, const struct mesh_service *s);
/* Writes the rules for the backend of one of s->spec.routes. */
void haproxy_auth_write_rules(struct buf *out, const struct mesh *m, const struct mesh_service *s,
                              uint32_t route);

/* Describes the first route that has no users or no authentication service; empty if there is none. */
struct bytes haproxy_auth_find_problem(const struct mesh *m, struct arena *mem);

#define HAPROXY_AUTH_FILES 2
void haproxy_auth_add_files(struct haproxy_files *f, struct mesh *m);

#endif
