#ifndef KITH_CONTROL_INSTANCE_DEPS_H
#define KITH_CONTROL_INSTANCE_DEPS_H
/*
 * Enforces the dependencies (`needs` and `depends_on`) of an instance on this host. The instance starts when they are
 * available. If a needed service is lost later, the dependency's `on_loss` policy applies. Each host decides from its
 * own view of the cluster.
 *
 * A service is lost when none of its instances serves. If the only cause is a host that is considered dead, this must
 * last for SERVICE_STABLE_TIME. The service is available again when service_is_ready() holds; between these two states
 * nothing changes. One-shot tasks, and services that are scaled to zero until called, are never lost.
 *
 * The instance's row lists the awaited services, so a restarted daemon can continue.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/common/context.h"

struct local_instance;

/* For PHASE_IDLE. Returns true if all dependencies are available; otherwise the row shows which are missing. Both
 * functions lower *at_us to when the result may change without an event. */
bool instance_deps_are_met(struct lost_hosts *lost, struct context *c, struct turn *t,
                           struct local_instance *i, kith_time *at_us);
/* For PHASE_UP. Applies `on_loss`. Returns false if it has begun to stop the instance. */
bool instance_deps_enforce(struct context *c, struct turn *t, struct local_instance *i,
                           kith_time *at_us);

#endif
