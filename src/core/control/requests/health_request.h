#ifndef KITH_CONTROL_HEALTH_REQUEST_H
#define KITH_CONTROL_HEALTH_REQUEST_H
/*
 * Handles get_health. Any host responds for the cluster, a host or a service (score.h). Only an instance's host has its
 * check results and uptime, so a request for those is forwarded (host_query.h).
 */
#include "core/state/turn.h"

struct control;

/* `forwarded` is set if the request arrived inside a `forward` message. */
void handle_get_health(struct control *c, struct turn *t, const struct incoming *in,
                       bool forwarded);

#endif
