#ifndef KITH_CONSUL_ROUTES_H
#define KITH_CONSUL_ROUTES_H
/* The routes of Consul's API that Kith serves, and those that it rejects with an explanation. */
#include "api/http/route.h"

extern const struct route_table consul_routes;

#endif
