#ifndef KITH_CONTROL_GATEWAY_PLAN_H
#define KITH_CONTROL_GATEWAY_PLAN_H
/*
 * Responds to this host's instance of BUS_GATEWAY (proto/gateway.toml). The daemon only reports what is declared, what
 * runs here, and how a caller is recognized. The gateway decides everything else.
 */
#include "core/control/host/local_instance.h"

void handle_get_gateway_plan(const struct local_instances *locals, const struct context *c,
                             struct turn *t, const struct incoming *in);
void handle_get_gateway_version(const struct local_instances *locals, struct turn *t,
                                const struct incoming *in);

#endif
