#ifndef KITH_CONTROL_ROLLOUT_H
#define KITH_CONTROL_ROLLOUT_H
/*
 * Handles get_rollout: a service's progress towards its desired state, what it waits for, and the outcome of its
 * versions. Any host responds from its own rows. `kith --wait` polls this until the service has settled.
 */
#include "core/control/common/context.h"

struct scheduler;

void handle_get_rollout(struct scheduler *scheduler, struct context *c, struct turn *t,
                        const struct incoming *in);

struct assessment;

/* Appends the reason why the service has not settled. */
void rollout_print_wait_reason(struct buf *out, const struct scheduler *scheduler,
                               const struct context *c, const struct turn *t,
                               const struct service *s, const struct assessment *a);

#endif
