#ifndef KITH_CONTROL_HOST_H
#define KITH_CONTROL_HOST_H
/*
 * The reconciliation loop for the instances on this host, comparable to the kubelet. A slot is one replica of a
 * service, and its placement is the scheduler's row that assigns it a host and an instance id. The host admits the
 * placements that fit its actual free capacity and refuses the others. Its own instance rows are authoritative.
 *
 * An instance runs as long as its slot's placement names it and its service should run. If the placement changes, the
 * instance gives way to its successor (step_down.h). If the service is stopped or removed, or the cluster halts,
 * instances stop in dependency order (dep_order.h). If the host leaves, other hosts take over first where they can.
 *
 * A restarted daemon adopts the instances that still run (adopt.h). Missing instances restart after HOST_RESTART_DELAY,
 * so that the host can first learn whether they were rescheduled. A stateful instance also waits until the cluster
 * state has been synchronized: if it was replaced, its writes would be lost. That wait ends after
 * HOST_CATCH_UP_TIMEOUT, since the host may be isolated, unless a promotion or timeout may have replaced its data.
 */
#include "core/control/common/context.h"

struct local_instances;
struct scheduler;

#define HOST_RESTART_DELAY    (1500 * KITH_MS)
#define HOST_CATCH_UP_TIMEOUT (10 * KITH_SEC)
/* a leaving host waits this long for other hosts to take over its instances */
#define HOST_HANDOVER_TIMEOUT (30 * KITH_SEC)
/* how long a stopped instance that is no longer wanted stays visible */
#define HOST_RECORD_TTL (60 * KITH_SEC)

/* Admits new placements, and starts, stops and restarts instances. Sets locals->deadline_us to when to call again,
 * and records in the context whether all instances are stable (local_instance_is_stable()). `all`: something has
 * changed, so visit all instances, and not only those that are due. */
void host_reconcile(struct scheduler *scheduler, struct local_instances *locals, struct context *c,
                    struct turn *t, bool all);
/* Whether no process is left on this host, and no lease release is pending. */
bool host_is_idle(const struct local_instances *locals);
/* Whether an instance is pending or starting. */
bool host_has_starting(const struct local_instances *locals);
/* Returns when the last grace period of the stopping instances ends; 0 if there is none. */
kith_time host_grace_end(const struct local_instances *locals);

#endif
