#ifndef KITH_BUS_RESULT_ROUTE_H
#define KITH_BUS_RESULT_ROUTE_H
/* GET /results/ID, a route of gateway_routes.h. With ?wait it polls, since a result may be stored by any host. */
#include "addons/bus/gateway/daemon/gateway_http.h"

enum gateway_error result_route_get(struct gateway *g, struct http_exchange *x, struct bytes id,
                                    struct buf *why);

#endif
