#ifndef KITH_NATIVE_ROUTES_H
#define KITH_NATIVE_ROUTES_H
/* The routes of Kith's own API and of /metrics, which proto/ declares. */
#include "api/http/route.h"

extern const struct route_table native_routes;

#endif
