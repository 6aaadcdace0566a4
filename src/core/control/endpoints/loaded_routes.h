#ifndef KITH_CONTROL_LOADED_ROUTES_H
#define KITH_CONTROL_LOADED_ROUTES_H
/*
 * Tracks whether the proxies of all hosts have loaded the current routes, so that a deploy which adds a password does
 * not return while a host still serves without it.
 *
 * Each host writes a hash of the versions of all services with `routes` once its proxy serves no earlier one. Without
 * such services there are no rows.
 */
#include "core/control/common/context.h"

/* Call once a second. `proxy` is NULL if this host accepts no requests from outside. */
void loaded_routes_report(struct context *c, struct turn *t, const struct mesh_status *proxy);
/* Returns the name of a host in that state that may still serve earlier routes; empty if there is none. */
struct bytes loaded_routes_find_stale_host(const struct catalog *c, const struct state *state,
                                           enum member_state liveness, struct arena *mem);

#endif
