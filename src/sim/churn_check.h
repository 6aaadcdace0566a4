#ifndef KITH_SIM_CHURN_CHECK_H
#define KITH_SIM_CHURN_CHECK_H
/*
 * Checks after every step of every host, from what it stores and starts:
 *
 *     majority   no decided row appears before more than half of the listed voters have accepted it. There is one
 *                voter set for each version, and it differs from the one before by one voter
 *     leases     no process of a service or job with `partition: quorum` starts while another of that name lives
 *     runs       no run starts twice
 *
 * Every run that was granted, and the run of every `once` job, must be accounted for in the end: it started, it is on
 * record as failed, an event reported it, or its host lost its data.
 */
#include "sim/site.h"

#define CHURN_HOSTS_MAX   31u
#define CHURN_DECIDED_KEY "count" /* written by compare-and-set only */

struct churn_check;

struct churn_check *churn_check_new(struct site_world *w);
void churn_check_free(struct churn_check *c);

void churn_check_step(struct churn_check *c, uint32_t host, const struct effects *effects,
                      kith_time now_us);
void churn_check_on_data_lost(struct churn_check *c, uint32_t host);

/* Returns whether all hosts have the newest voter set, and it lists exactly their current identities. */
bool churn_check_all_are_voters(const struct churn_check *c);
/* Returns whether every run is accounted for. If not, *why names one. */
bool churn_check_runs_accounted(const struct churn_check *c, struct buf *why);

#endif
