#ifndef KITH_CONTROL_SINGLETON_H
#define KITH_CONTROL_SINGLETON_H
/*
 * Services that a network partition must not duplicate: `partition: quorum` and `partition: owner`. A slot's next
 * instance starts only after the previous one has exited, also in a manual move.
 *
 *     quorum  the slot's lease shows that it has exited (lease.h)
 *     owner   its host reports the exit, left or was forgotten. Until then it stays there (placement/slot_data.h)
 *
 * An instance that must go, because its host leaves or it is moved, stops as soon as the next one waits for nothing
 * else.
 */
#include "core/control/common/context.h"

struct local_instance;
struct local_instances;

/* For PHASE_IDLE, as the last precondition of a start. Returns false while the instance must wait. */
bool singleton_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, kith_time *at_us);
/* For PHASE_UP, when the placement names another instance. Whether this instance must stop so that the other can
 * start. */
bool singleton_must_step_down(const struct context *c, const struct local_instance *i,
                              const struct placement *p);

#endif
