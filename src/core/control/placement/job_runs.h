#ifndef KITH_CONTROL_JOB_RUNS_H
#define KITH_CONTROL_JOB_RUNS_H
/*
 * Schedules the runs of jobs, like the CronJob controller of Kubernetes. A job is a service with one slot (replica
 * position), which is empty between runs. The job's coordinator (scheduler.h) assigns the slot to a host when a run is
 * due. The instance's id is derived from the service and the scheduled time, so two coordinators refer to the same run.
 * The host starts the run only after it has been granted the exclusive permission to do so (run_grants.h); until then,
 * the run can be reassigned. When the run has exited, the slot is emptied.
 *
 * - A due run is placed like any instance. If no host has capacity, the run is queued (job_queue.h).
 * - While a run is active, no other starts. Runs that become due are skipped, or merged into one later run, as
 *   `overlap` specifies.
 * - A run that is overdue by JOB_RUN_LATE_AFTER is handled as `missed` specifies.
 * - If the host with the grant is lost, the run may continue there. The slot is free after JOB_RUN_LOST_TIMEOUT, and
 *   the run is not repeated.
 *
 * Schedules use core/state/cluster_time.h, which may jump, so they are checked every JOB_RUN_POLL_INTERVAL.
 */
#include "core/control/placement/slot_eval.h"

#define JOB_RUN_LATE_AFTER    (60 * KITH_SEC)
#define JOB_RUN_HOST_BACKOFF  (10 * KITH_SEC) /* backoff for a host that did not start a run */
#define JOB_RUN_LOST_TIMEOUT  SLOT_HOST_RETURN_WAIT
#define JOB_RUN_POLL_INTERVAL (30 * KITH_SEC)

struct context;

/* Called by the coordinator of an active job. Lowers scheduler->job_check_us to the next deadline. */
void job_runs_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                        struct service *s);

/* Starts a run of an active job now. Any host may call this. Returns NULL if the run was placed, or else an error
 * message for the user. */
const char *job_runs_start(struct scheduler *scheduler, struct context *c, struct turn *t,
                           struct service *s, struct ulid *ret);

/* Whether other hosts confirm that a run's time has not come. A coordinator can place such a run before it notices
 * that its clock is ahead. */
bool job_runs_is_premature(const struct state *state, const struct service_spec *spec,
                           int64_t run_ms);
/* Returns the sort key of a run in the job's history. Runs with future dates count as the oldest. */
int64_t job_runs_rank(const struct state *state, const struct service_spec *spec, int64_t run_ms);

/* The job's next scheduled time; 0 if it has none, or if its time zone is unknown on this host. */
int64_t job_runs_next_ms(struct context *c, struct turn *t, const struct service *s);

/* Whether a due run is waiting for an absent host that has the job's data. Stores that host in *ret. */
bool job_runs_is_waiting_for_data(const struct catalog *c, const struct service *s,
                                  struct ulid *ret);

#endif
