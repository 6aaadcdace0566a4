#ifndef KITH_CONTROL_HEALTH_PROBES_H
#define KITH_CONTROL_HEALTH_PROBES_H
/*
 * The checks of an instance whose process is up, which decide whether it is starting, running or unhealthy. There are
 * three optional checks, each run as health.h describes:
 *
 *   startup     runs alone until it has passed. When it has failed `failure_threshold` times the instance is restarted
 *   readiness   (`check`) decides whether the instance is used
 *   liveness    restarts the instance when it has failed `failure_threshold` times in a row
 *
 * Liveness does not stop an instance that is merely slow to start: its failures count once any of the three has passed,
 * or, if it is the only check, after min_up. A start counts as successful only when liveness has passed too, so a new
 * version with a wrong liveness check affects one instance and is rolled back.
 *
 * A ready instance is reported as unhealthy while it waits for a dependency (instance_deps.h), and while it is damped
 * (backoff.h) and another instance serves: a flapping instance is better than none.
 */
#include "core/control/common/context.h"

struct local_instance;

/* Delay before the row first shows why a starting instance is not healthy, and before it shows a changed reason. */
#define HEALTH_REASON_DELAY    (1 * KITH_SEC)
#define HEALTH_REASON_INTERVAL (5 * KITH_SEC)

/* Call when a new process is up. This and the next two functions leave writing the row to the caller. */
void health_probes_begin(struct local_instance *i, kith_time now_us);
/* Restarts the checks of a process that was already up. i->state holds until the checks change it. */
void health_probes_resume(struct local_instance *i, kith_time now_us);
/* Call when the running process adopts a new specification. With `check_changed`, the new check must pass here
 * before other instances adopt it. */
void health_probes_on_new_spec(struct local_instance *i, bool check_changed, kith_time now_us);
void health_probes_end(struct local_instance *i);
/* A paused instance keeps its health, and checks in flight are ignored. */
void health_probes_pause(struct local_instance *i, bool paused, kith_time now_us);

/* Applies a check result. Returns false if only the time of the next check has changed, so there is nothing to
 * decide. */
bool health_probes_on_result(struct context *c, struct turn *t, struct local_instance *i,
                             const struct event_checked *e);
/* Recomputes the state and writes the row. Call after changing i->waits and the reason. */
void health_probes_update_state(struct context *c, struct turn *t, struct local_instance *i);
/* The same once a port of route_wait.h accepts connections, which may complete the start. */
void health_probes_on_routable(struct context *c, struct turn *t, struct local_instance *i);
/* Whether the instance is kept out of service regardless of its readiness check: its startup check has not passed,
 * it is damped for flapping, or it waits for a dependency or a routed port. */
bool health_probes_is_gated(const struct local_instance *i);

/* For PHASE_UP. Starts the checks that are due. */
void health_probes_tick(struct context *c, struct turn *t, struct local_instance *i);
kith_time health_probes_deadline(const struct local_instance *i);
/* For PHASE_UP, once readiness checks have begun. Runs the readiness check now, or sets *ret_shared if one is
 * already in flight. Returns the check's number (health.h). */
uint64_t health_probes_run_now(struct context *c, struct turn *t, struct local_instance *i,
                               bool *ret_shared);

/* The text of a result. An HTTP check is named by its path as the service file has it, without the query: the path
 * that was requested may contain secrets. */
struct bytes health_probes_redact(const struct local_instance *i, const struct event_checked *e,
                                  struct arena *mem);

#endif
