#ifndef KITH_CONTROL_LOCAL_JOB_H
#define KITH_CONTROL_LOCAL_JOB_H
/*
 * The host's side of a job run (one execution of a job). So that a run starts only once, the host requests a grant, the
 * exclusive permission to start it, from a majority of the voters (services/run_grants.h), until this or another host
 * gets it. Once granted, the run starts and continues until it exits, regardless of later placements or applies. The
 * last LOCAL_JOB_HISTORY_MAX runs of each job stay in the instance rows as its history.
 */
#include "core/control/common/context.h"

struct local_instance;
struct local_instances;

#define LOCAL_JOB_HISTORY_MAX 10u

/* For PHASE_IDLE, when the other preconditions are met. Returns false while the run waits for its grant, or if it
 * must not run here. */
bool local_job_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i);
/* For PHASE_IDLE. Whether a run that was stopped before it started should run here after all. */
bool local_job_may_retry(const struct context *c, const struct turn *t,
                         const struct local_instance *i);
/* Whether a pending run is neither placed on this host nor granted to it. */
bool local_job_is_withdrawn(const struct context *c, const struct turn *t,
                            const struct local_instance *i);
/* For PHASE_IDLE. Whether this is one of the job's last LOCAL_JOB_HISTORY_MAX finished runs. */
bool local_job_is_in_history(const struct local_instances *locals, const struct turn *t,
                             const struct local_instance *i);

/* Reports a run that this host was granted and will not start: because it may have started it before, or because the
 * other side of a partition placed a run for another time. */
void local_job_report_skipped(struct local_instances *locals, struct context *c, struct turn *t,
                              struct local_instance *i);
/* Whether this host was granted the run, or may be, and did not start it. The row must stay as proof of that until
 * the run starts here or is granted to another host. */
bool local_job_has_unused_grant(const struct local_instances *locals, const struct context *c,
                                const struct turn *t, const struct local_instance *i);
/* Whether a run that this host could not start must fail instead of moving on, because other hosts have had their
 * chance. */
bool local_job_must_fail(const struct turn *t, const struct local_instance *i);

#endif
