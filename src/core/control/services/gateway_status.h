#ifndef KITH_CONTROL_GATEWAY_STATUS_H
#define KITH_CONTROL_GATEWAY_STATUS_H
/* Whether the HTTP gateway of the message bus, the service BUS_GATEWAY, should run, and whether it works. */
#include "core/control/catalog/catalog.h"

/* NULL if it does not exist, or if a service of the user's has its name. */
const struct service *gateway_find(const struct catalog *c);
/* Whether the bus exists, and some service has handlers or calls by HTTP. */
bool gateway_is_wanted(const struct catalog *c);

/* These return why a service can neither call nor be called, as static text, or NULL. The first: there is no bus. */
const char *gateway_bus_problem(const struct catalog *c);
const char *gateway_host_problem(const struct catalog *c, const struct ulid *node);
/* For any host on which the service runs. NULL if it does not use the gateway. */
const char *gateway_service_problem(const struct catalog *c, const struct service *s);

#endif
