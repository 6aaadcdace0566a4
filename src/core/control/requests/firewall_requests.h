#ifndef KITH_CONTROL_FIREWALL_REQUESTS_H
#define KITH_CONTROL_FIREWALL_REQUESTS_H
/* The requests of `kith cluster firewall`. They validate and write the rows of core/control/network/port_guard.h. */
#include "core/control/common/context.h"

#define FIREWALL_OPEN_DEFAULT_MS (15 * 60 * 1000)
#define FIREWALL_OPEN_MAX_MS     (24 * 60 * 60 * 1000)

struct control;

void handle_get_firewall(const struct context *c, struct turn *t, const struct incoming *in);
void handle_put_firewall(struct control *c, struct turn *t, const struct incoming *in);

#endif
