#ifndef KITH_SIM_CHURN_H
#define KITH_SIM_CHURN_H
/*
 * kith-sim --churn: faults of membership on top of partitions, pauses and crashes.
 *
 *     leave      one host is shut down, or runs `kith host leave`, and returns
 *     shutdown   several hosts are shut down at once, and often return behind a partition
 *     wipe       a host loses its data directory, and starts with either kind of token
 *     forget     a host is isolated and forgotten, and returns
 *     recreate   a service with `partition: quorum` is removed and applied again during a partition
 *
 * Only one host at a time loses its data or resigns, so a majority of the voters always keeps its data. The operator
 * also applies jobs. churn_check.h and churn_clients.h list what must hold. After healing, every host must be a voter.
 *
 * With `moves` no host is wiped or forgotten. The operator moves a service with state and drains hosts, at any host.
 */
#include "sim/plan.h"

#define CHURN_ROUTE   (1ull << 61)
#define CHURN_SERVICE "s1" /* names that have `partition: quorum` in sim_leases.h */
#define CHURN_STATE   "state"
#define CHURN_JOB     "s2"

struct churn;

struct churn *churn_new(struct site_world *w, struct plan *plan, bool moves);
void churn_free(struct churn *c); /* accepts NULL */

/* Returns false for any other kind of fault, which is left to plan_begin_fault(). */
bool churn_begin_fault(struct churn *c, const struct plan_fault *f, kith_time now_us);
/* Handles a SIM_CHURN or SIM_CLIENT item of the event queue. */
void churn_on_item(struct churn *c, const struct sim_item *item);
void churn_on_reply(struct churn *c, uint64_t route, struct bytes frame, kith_time now_us);
/* After each step of a host, before its effects are executed. */
void churn_on_step(struct churn *c, uint32_t host, const struct effects *effects, kith_time now_us);

void churn_heal(struct churn *c, kith_time now_us);
/* Returns whether the cluster has recovered. If not, appends the reason to *why. */
bool churn_has_recovered(const struct churn *c, struct buf *why);
/* Runs the final checks. Call after convergence. */
void churn_run_final_checks(struct churn *c, kith_time now_us);

#endif
