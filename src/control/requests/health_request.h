#ifndef KITH_CONTROL_HEALTH_REQUEST_H
#define KITH_CONTROL_HEALTH_REQUEST_H
/*
 * get_health. Any peer answers for the cluster, a host or a service (score.h). The results and the uptime of an
 * instance are with its host, so that question is handed on (reads.h).
 */
#include "state/turn.h"

struct control;

/* `forwarded`: as a part of forward. */
void health_request_answer(struct control *c, struct turn *t, const struct incoming *in,
                           bool forwarded);

#endif
