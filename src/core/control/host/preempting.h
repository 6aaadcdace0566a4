#ifndef KITH_CONTROL_PREEMPTING_H
#define KITH_CONTROL_PREEMPTING_H
/* The host's part of preemption (placement/preempt.h): which instances it stops to free capacity for another. */
#include "core/control/common/context.h"

struct local;
struct locals;

/* Call when `i` does not fit. If its placement allows preemption, stops enough lower-priority instances and returns
 * true. preempting_must_wait() then delays the start until `i` fits. */
bool preempting_begin(struct locals *locals, struct context *c, struct turn *t, struct local *i);
bool preempting_must_wait(const struct locals *locals, struct context *c, struct turn *t,
                          struct local *i);

#endif
