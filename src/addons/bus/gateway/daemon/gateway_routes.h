#ifndef KITH_GATEWAY_ROUTES_H
#define KITH_GATEWAY_ROUTES_H
/* The gateway's HTTP API (docs/add-ons/http-gateway.md): its table of routes, and those of synchronous calls. */
#include "addons/bus/gateway/daemon/gateway_http.h"

/* For a request whose caller is known. */
void gateway_routes_dispatch(struct gateway *g, struct http_exchange *x);

#endif
