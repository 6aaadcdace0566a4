#ifndef KITH_GATEWAY_SERVE_H
#define KITH_GATEWAY_SERVE_H
/* The main loop of the service kith-gateway (gateway.h). */
#include "client/connection/connection.h"

/* `conn` must not be open yet. After SIGTERM, returns the exit status once the work in progress has ended. */
int gateway_serve(struct connection *conn, const char *health_address);

#endif
