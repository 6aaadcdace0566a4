#ifndef KITH_TEST_CONTROL_LEASE_TIMERS_H
#define KITH_TEST_CONTROL_LEASE_TIMERS_H
/* What kith-run does with a lease (src/workload/runner/lease.h), also while the daemon is down. For worlds with
 * pool_disks.h. */
#include "world.h"

void lease_timers_start(struct node *n, struct process *p, const struct effect_start *e);
void lease_timers_extend(struct node *n, const struct effect_lease *e);

#endif
