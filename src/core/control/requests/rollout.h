#ifndef KITH_CONTROL_ROLLOUT_H
#define KITH_CONTROL_ROLLOUT_H
/*
 * Handles get_rollout: a service's progress towards its desired state, what it waits for, and the outcome of its
 * versions. Any host responds from its own rows. `kith --wait` polls this until the service has settled.
 */
#include "core/control/common/context.h"

struct place;

void rollout_answer(struct place *place, struct context *c, struct turn *t,
                    const struct incoming *in);

/* Why the version that was applied last does not run; empty: it does. In `mem`, or static. */
struct bytes rollout_back(const struct state *state, const struct service *s, struct arena *mem);

struct progress;

/* Appends what a service that is not settled waits for. */
void rollout_print_waits(struct buf *out, const struct place *place, const struct context *c,
                         const struct turn *t, const struct service *s, const struct progress *p);

#endif
