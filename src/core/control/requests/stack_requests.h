#ifndef KITH_CONTROL_STACK_REQUESTS_H
#define KITH_CONTROL_STACK_REQUESTS_H
/* Handles queries about stacks (groups of services deployed together): `kith stacks`, `kith ps`, and the plan and
 * progress of `kith deploy`. */
#include "core/control/placement/scheduler.h"

/* Handles get_stacks. */
void stack_requests_list(const struct scheduler *scheduler, const struct context *c, struct turn *t,
                         const struct incoming *in);
/* Handles get_plan. */
void stack_requests_plan(const struct context *c, struct turn *t, const struct incoming *in);

#endif
