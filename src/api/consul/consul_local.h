#ifndef KITH_CONSUL_LOCAL_H
#define KITH_CONSUL_LOCAL_H
/* What this peer answers for, as load balancers ask: /v1/agent/health/service; and the service "consul", which is all
 * members. */
#include "api/consul/shape.h"

#define CONSUL_ITSELF "consul"

/* In the exchange's mem. */
const struct dir_service *consul_itself(struct exchange *x);

#endif
