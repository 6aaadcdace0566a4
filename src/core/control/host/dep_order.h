#ifndef KITH_CONTROL_DEP_ORDER_H
#define KITH_CONTROL_DEP_ORDER_H
/*
 * Start and stop order, from this host's view of the cluster. An instance starts when every service that it needs is
 * available. It stops once its dependents that are also stopping have exited. It does not wait for dependents that keep
 * running.
 */
#include "core/control/common/context.h"

/* Lists the needed services that are not ready, in the order of the specification, allocated in mem. Returns their
 * number. Lowers *at_us to when the result may change without an event. */
uint32_t dep_order_list_unmet(const struct context *c, const struct service_spec *spec,
                              kith_time now_us, struct arena *mem, const struct bytes **ret_names,
                              kith_time *at_us);
/* Whether all dependents that must stop before this service have exited. */
bool dep_order_may_stop(const struct context *c, const struct service *s);

#endif
