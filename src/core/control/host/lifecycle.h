#ifndef KITH_CONTROL_LIFECYCLE_H
#define KITH_CONTROL_LIFECYCLE_H
/*
 * The lifecycle of one instance on its host: ports, start, checks, exit, and what follows. Each function advances it
 * one step, writes its row, and emits the effects.
 *
 *   pending --ports claimed--> starting --checks pass--> running <--> unhealthy
 *   any of these --signalled to stop--> stopping --> stopped, or pending again
 *   any of these --exits on its own--> pending after a backoff, or failed
 *
 * The intent is on disk before the process exists: the start waits until the row and the local row host/INSTANCE are
 * stored. The local row is deleted when the exit status is in the row.
 */
#include "core/control/common/context.h"

struct local_instance;
struct local_instances;

/* SIGKILL is repeated at this interval until the process exits. */
#define LIFECYCLE_KILL_INTERVAL (5 * KITH_SEC)

/* For PHASE_IDLE, when all preconditions are met. Assigns devices and ports, and starts the instance. */
void lifecycle_start(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i);
void lifecycle_on_ports_checked(struct local_instances *locals, struct context *c, struct turn *t,
                                struct local_instance *i, const struct event_ports_probed *e);
void lifecycle_on_started(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, const struct event_started *e);
void lifecycle_on_exited(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, const struct event_exited *e);

/* For PHASE_UP. Stops the instance; with `restart` it is started again afterwards. Its row shows `stopping`
 * immediately. The stop signal is delayed while another instance serves (request_drain.h). */
void lifecycle_stop(struct context *c, struct turn *t, struct local_instance *i, bool restart,
                    const char *why);
/* Stops an instance that is no longer wanted. lifecycle_cancel_stop() can undo this. */
void lifecycle_stop_unwanted(struct context *c, struct turn *t, struct local_instance *i,
                             const char *why);
/* Restarts without draining, so the restart cannot be cancelled. */
void lifecycle_restart_now(struct context *c, struct turn *t, struct local_instance *i,
                           const char *why);
/* Cancels lifecycle_stop_unwanted() if the stop signal has not been sent and the instance is up to date. */
void lifecycle_cancel_stop(struct context *c, struct turn *t, struct local_instance *i);
/* Waits for the exit of a process that the previous daemon signalled to stop. */
void lifecycle_await_exit(struct context *c, struct turn *t, struct local_instance *i);
/* Puts an instance that has no process into PHASE_IDLE with the final `state`, and releases its ports. */
void lifecycle_set_idle(struct local_instances *locals, struct context *c, struct turn *t,
                        struct local_instance *i, enum instance_state state);
/* Runs the checks (health_probes.h) and sends the signals that are due. */
void lifecycle_tick(struct context *c, struct turn *t, struct local_instance *i);
kith_time lifecycle_deadline(const struct local_instance *i);
void lifecycle_signal(struct turn *t, const struct ulid *id, int signal);
/* Requests the cleanup of an exited instance's runtime files, once this turn's writes are stored. */
void lifecycle_clean(struct turn *t, const struct ulid *id);

/* ---- waiting for an image ---- */

/*
 * An instance whose image or artifact is being fetched. Its start was requested but has not completed, which may take
 * minutes. So it reports its progress, and can be cancelled.
 */

struct local_instance;

/* Cancels the fetch. The start is then reported as failed in the usual way. */
void lifecycle_cancel_fetch(struct turn *t, struct local_instance *i);
/* Cancels the fetch if the service now specifies another image or artifact. */
void lifecycle_cancel_stale_fetch(struct context *c, struct turn *t, struct local_instance *i);

#endif
