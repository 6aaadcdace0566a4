#ifndef KITH_CONTROL_PORT_REPORT_H
#define KITH_CONTROL_PORT_REPORT_H
/* Handles get_ports: lists the published ports, and the hosts on which they are unavailable. */
#include "core/control/common/context.h"

void handle_get_ports(struct context *c, struct turn *t, const struct incoming *in);

#endif
