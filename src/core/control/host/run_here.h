#ifndef KITH_CONTROL_RUN_HERE_H
#define KITH_CONTROL_RUN_HERE_H
/*
 * The host's side of a job run (one execution of a job). So that a run starts only once, the host requests a grant, the
 * exclusive permission to start it, from a majority of the voters (catalog/claims.h), until this or another host gets
 * it. Once granted, the run starts and continues until it exits, regardless of later placements or applies. The last
 * LOCAL_JOB_HISTORY_MAX runs of each job stay in the instance rows as its history.
 */
#include "core/control/common/context.h"

struct local;
struct locals;

#define RUN_HERE_KEPT 10u

/* For PHASE_IDLE, when the other preconditions are met. Returns false while the run waits for its grant, or if it
 * must not run here. */
bool run_here_may_start(struct locals *locals, struct context *c, struct turn *t, struct local *i);
/* For PHASE_IDLE. Whether a run that was stopped before it started should run here after all. */
bool run_here_may_retry(const struct context *c, const struct turn *t, const struct local *i);
/* Whether a pending run is neither placed on this host nor granted to it. */
bool run_here_is_withdrawn(const struct context *c, const struct turn *t, const struct local *i);
/* For PHASE_IDLE. Whether this is one of the job's last RUN_HERE_KEPT finished runs. */
bool run_here_is_in_history(const struct locals *locals, const struct local *i);

/* Reports a run that this host was granted and will not start: because it may have started it before, or because the
 * other side of a partition placed a run for another time. */
void run_here_report_skipped(struct locals *locals, struct context *c, struct turn *t,
                             struct local *i);
/* Whether this host was granted the run, or may be, and did not start it. The row must stay as proof of that until
 * the run starts here or is granted to another host. */
bool run_here_has_unused_grant(const struct locals *locals, const struct context *c,
                               const struct turn *t, const struct local *i);
/* Whether a run that this host could not start must fail instead of moving on, because other hosts have had their
 * chance. */
bool run_here_must_fail(const struct turn *t, const struct local *i);

#endif
