#ifndef KITH_CONTROL_ROUTE_PASSWORDS_H
#define KITH_CONTROL_ROUTE_PASSWORDS_H
/*
 * Decrypts the htpasswd files of routes for this host's mesh. They travel with the service's routes, so a route never
 * has the users of another version. A route whose file is unavailable admits nobody.
 */
#include "core/control/common/context.h"

/* Sets m->passwords for m->spec, which has some or all of the routes of `spec`. */
void route_passwords_fill(struct lookup_mesh *m, const struct context *c, const struct state *state,
                          const struct service_spec *spec, struct arena *mem);

/* Returns false and appends the reason to *why if a file of the service has an unusable line or, with `must_open`, if
 * this host cannot decrypt it. */
bool route_passwords_check(const struct context *c, const struct state *state,
                           const struct service_spec *spec, bool must_open, struct buf *why);

/* Call once a second. Queues lookup updates if a secret of a route, or this host's access to it, has changed since
 * *hash was set. */
void route_passwords_poll(uint64_t *hash, const struct context *c, const struct state *state);

#endif
