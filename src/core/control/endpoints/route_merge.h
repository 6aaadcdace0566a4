#ifndef KITH_CONTROL_ROUTE_MERGE_H
#define KITH_CONTROL_ROUTE_MERGE_H
/*
 * Combines the routes of two versions of a service, whose instances share one backend during a rollout. The result has
 * the routes that both have, each with the protection of both. So no instance gets a request that its own version
 * would refuse.
 *
 * The versions conflict if no such result is usable: they authenticate or filter differently, they expect different
 * requests, or each has a route that the other lacks.
 */
#include "core/wire/effect.h"

enum route_merge_result { ROUTES_UNCHANGED, ROUTES_RESTRICTED, ROUTES_CONFLICT };

/* Uses `spec` and `passwords` of both. Changes them in `serving` only with ROUTES_RESTRICTED, and they then borrow from
 * `other` and `mem`. */
enum route_merge_result route_merge(struct lookup_mesh *serving, const struct lookup_mesh *other,
                                    struct arena *mem);

#endif
