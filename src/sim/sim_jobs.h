#ifndef KITH_SIM_JOBS_H
#define KITH_SIM_JOBS_H
/*
 * A workload of jobs instead of long-running services, and its invariants under all faults. No run is ever started
 * twice, on any host. After all faults have healed, each job runs again.
 */
#include "sim/site.h"

#define SIM_JOBS_N 4u

struct sim_jobs;

struct sim_jobs *sim_jobs_new(void);
void sim_jobs_free(struct sim_jobs *j);

/* Returns the SIM_JOBS_N specifications for the operator to apply. Their program is PROCS_EXITS (sim_procs.h). */
const struct service_spec *sim_jobs_make_specs(struct sim_jobs *j, struct rng *rng);

/* Call when a host starts a process. Does nothing if w->jobs is NULL. */
void sim_jobs_on_start(struct site_world *w, uint32_t host, const struct effect_start *e,
                       kith_time now_us);

/* Returns whether each job has started a run since `since_us`. If not, *ret_why names one. */
bool sim_jobs_ran_since(const struct sim_jobs *j, kith_time since_us, struct buf *ret_why);
uint64_t sim_jobs_run_count(const struct sim_jobs *j);

#endif
