#ifndef KITH_CONTROL_EXIT_POLICY_H
#define KITH_CONTROL_EXIT_POLICY_H
/*
 * Handles a process that exits on its own: a restart after the delays of `restart:`, or none, as `on_exit` specifies.
 * An instance that is not restarted is stopped and done. It keeps its slot, so that no other host starts it, and runs
 * again after a new specification, a manual restart, or a stop and start of its service.
 *
 * With `restart.unhealthy`, an instance that has been unhealthy for that long is stopped, which counts as a failed
 * exit. So does a failed startup or liveness check, and a job's run that exceeds its `timeout`.
 */
#include "core/control/common/context.h"

/* The abort_reason of a job run whose lease was lost. */
#define EXIT_REASON_LEASE_LOST "lost its lease"

struct local_instance;
struct local_instances;

/* Describes for users how the last process exited. */
void exit_policy_print_status(struct buf *out, const struct local_instance *i);

/* Applies `on_exit` to the exit in i->exit_status. `how` describes the exit for users. */
void exit_policy_apply(struct local_instances *locals, struct context *c, struct turn *t,
                       struct local_instance *i, const char *how);
/* Schedules a restart after the next backoff delay, regardless of `on_exit`. The instance fails if it has no
 * restarts left. */
void exit_policy_restart(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, const char *how);

/* For PHASE_UP. Stops the instance because its startup or liveness check reached the failure threshold. */
void exit_policy_on_check_failed(struct context *c, struct turn *t, struct local_instance *i,
                                 struct bytes output);
/* Handles the exit of a process that was stopped for i->abort_reason. */
void exit_policy_on_aborted(struct local_instances *locals, struct context *c, struct turn *t,
                            struct local_instance *i);

/* Stops an instance that has been unhealthy for too long, or a job's run that exceeds its timeout. Returns the next
 * such deadline, or KITH_NEVER. */
kith_time exit_policy_tick(struct context *c, struct turn *t, struct local_instance *i);

#endif
