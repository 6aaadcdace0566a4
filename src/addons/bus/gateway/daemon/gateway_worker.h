#ifndef KITH_GATEWAY_WORKER_H
#define KITH_GATEWAY_WORKER_H
/*
 * Serves the functions of this host's instances on the bus, as rpc/daemon/bus_function.c does for programs. It
 * validates the arguments and the result by the version that the instance runs, for any client of the bus.
 */
#include "addons/bus/gateway/daemon/gateway.h"

/* Replaces the connection's subscriptions with those of the ready endpoints, if they differ or it is new. */
void gateway_worker_subscribe(struct gateway *g, bool is_new_connection);
void gateway_worker_on_call(struct gateway *g, const struct nats_frame *f);
struct gateway_worker *gateway_worker_new(void);

#endif
