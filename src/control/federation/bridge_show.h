#ifndef KITH_CONTROL_BRIDGE_SHOW_H
#define KITH_CONTROL_BRIDGE_SHOW_H
/* get_bridges: how each bridge does, and what crosses it, for people. */
#include "state/turn.h"

struct context;
struct endpoint_set;

void bridge_answer(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                   const struct incoming *in);

#endif
