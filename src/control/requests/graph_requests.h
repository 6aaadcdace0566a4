#ifndef KITH_CONTROL_GRAPH_REQUESTS_H
#define KITH_CONTROL_GRAPH_REQUESTS_H
/* Questions about the graph of services: what it is, how it changed, and what a loss would do to it. */
#include "control/common/context.h"

struct place;

bool graph_is_asked(uint32_t kind); /* by a request of this kind */
void graph_answer(struct place *place, struct context *c, struct turn *t,
                  const struct incoming *in);

#endif
