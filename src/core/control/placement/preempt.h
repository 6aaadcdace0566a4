#ifndef KITH_CONTROL_PREEMPT_H
#define KITH_CONTROL_PREEMPT_H
/*
 * Preemption by `priority`: a slot for which no host has capacity may preempt instances with a lower priority, never
 * with an equal one. The coordinator picks the host where the fewest and least important instances are preempted, one
 * slot of a service at a time. The host has the final decision: it chooses the instances, stops them, and starts the
 * new one. A preempted instance counts as refused by its host, and moves to a host with capacity or waits for one.
 *
 * Runs of jobs are never preempted, since they are not repeated. Neither are services that the slot must be `with`, and
 * devices are not taken. Instances with local data are preempted last.
 */
#include "core/control/placement/choice.h"

#define PREEMPT_MOST 4u /* instances that make room for one */

/* One that could make room. */
struct displaceable {
    struct ulid id;
    uint32_t priority;
    bool stays; /* its data are here */
    struct resources uses;
    bool chosen;
};

/* Marks as few and as unimportant ones as free so much. Returns how many; 0: even PREEMPT_MOST of them would not. */
uint32_t preempt_choose(struct displaceable *all, uint32_t n, const struct resources *lack);

/* What a service wants more than there is left. */
struct resources preempt_lack(const struct resources *most, const struct resources *used,
                              const struct resources *want);

/* Where a slot that no host has room for may go all the same; *ret_n: how many make room there. NULL: nowhere, or not
 * now. */
const struct tally_host *preempt_best(struct place *place, const struct context *c,
                                      const struct turn *t, const struct vacancy *v,
                                      const struct tally *tally, uint32_t *ret_n);

#endif
