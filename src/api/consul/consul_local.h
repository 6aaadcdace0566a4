#ifndef KITH_CONSUL_LOCAL_H
#define KITH_CONSUL_LOCAL_H
/* The health of this host's own services, as load balancers query it: /v1/agent/health/service. Also the service
 * "consul", which consists of all members. */
#include "api/consul/consul_render.h"

#define CONSUL_SERVICE_NAME "consul"

/* Builds the service "consul" in the exchange's arena. */
const struct dir_service *consul_members_service(struct exchange *x);

#endif
