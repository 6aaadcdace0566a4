#ifndef KITH_CONTROL_GRAPH_REQUESTS_H
#define KITH_CONTROL_GRAPH_REQUESTS_H
/* Requests about the dependency graph: its current state, its history, and the impact of a loss. */
#include "core/control/common/context.h"

struct scheduler;

void handle_graph_request(struct scheduler *scheduler, struct context *c, struct turn *t,
                          const struct incoming *in);

#endif
