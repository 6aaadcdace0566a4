#ifndef KITH_CONTROL_HOST_PREEMPT_H
#define KITH_CONTROL_HOST_PREEMPT_H
/* The host's part of preemption (placement/preempt.h): which instances it stops to free capacity for another. */
#include "core/control/common/context.h"

struct local_instance;
struct local_instances;

/* Call when `i` does not fit. If its placement allows preemption, stops enough lower-priority instances and returns
 * true. host_preempt_must_wait() then delays the start until `i` fits. */
bool host_preempt_begin(struct local_instances *locals, struct context *c, struct turn *t,
                        struct local_instance *i);
bool host_preempt_must_wait(const struct local_instances *locals, struct context *c, struct turn *t,
                            struct local_instance *i);

#endif
