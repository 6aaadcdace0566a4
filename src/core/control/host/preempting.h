#ifndef KITH_CONTROL_PREEMPTING_H
#define KITH_CONTROL_PREEMPTING_H
/* The host's part of preemption (placement/preempt.h): which instances it stops to free capacity for another. */
#include "core/control/common/context.h"

struct local;
struct locals;

/* `i` was not admitted for want of room, and was placed here so that others make some. True: they are ending, and it is
 * to start when they have; what it waits for is preempting_awaits(). */
bool preempting_begin(struct locals *locals, struct context *c, struct turn *t, struct local *i);
bool preempting_awaits(const struct locals *locals, struct context *c, struct turn *t,
                       struct local *i);

#endif
