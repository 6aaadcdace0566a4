#ifndef KITH_HTTP_ROUTE_NEEDS_H
#define KITH_HTTP_ROUTE_NEEDS_H
/*
 * What whoever goes by roles needs before a route's handler is called. Most routes need nothing here: they ask the peer
 * in his name, or list what he may see. A route that has no line in the table needs everything. Pure.
 */
#include "auth/authority.h"
#include "http/route.h"

/* False: nothing. `host` is this peer's name. */
bool route_needs(struct access_rule *ret, const struct route_match *match, struct bytes host);

#endif
