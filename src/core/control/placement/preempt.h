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
#include "core/control/placement/host_select.h"

#define PREEMPT_VICTIMS_MAX 4u /* instances preempted for one slot */

/* An instance that may be preempted. */
struct preempt_candidate {
    struct ulid id;
    uint32_t priority;
    bool stateful; /* has data on its host */
    struct resources uses;
    bool chosen;
};

/* Sorts `all` and sets `chosen` on a minimal set of the least important candidates that covers `shortfall`. Returns
 * their number, or 0 if there is no such set or it exceeds PREEMPT_VICTIMS_MAX. */
uint32_t preempt_choose(struct preempt_candidate *all, uint32_t n,
                        const struct resources *shortfall);

/* The amount by which `want` exceeds the free resources. */
struct resources preempt_shortfall(const struct resources *limit, const struct resources *used,
                                   const struct resources *want);

/* Picks the host where preemption for the slot costs least, and stores the number of victims in *ret_n. Returns NULL
 * if there is none, or while another slot of the service is starting. */
const struct ranked_host *preempt_find_host(struct scheduler *scheduler, const struct context *c,
                                            const struct turn *t, const struct slot_eval *v,
                                            const struct ranking *ranking, uint32_t *ret_n);

/* Whether `node` is up and can take one more instance of the service, if necessary by preemption. */
bool preempt_can_fit(const struct catalog *c, struct ranking *ranking, const struct service *s,
                     const struct ulid *node);

#endif
