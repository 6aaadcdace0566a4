#ifndef KITH_CONTROL_GRACEFUL_STOP_H
#define KITH_CONTROL_GRACEFUL_STOP_H
/*
 * Graceful termination of an instance. If other instances of its service are serving, the instance is first removed
 * from service discovery, and its process is signalled only `stop.after` later. If the instance is needed again before
 * then, it continues undisturbed.
 */
#include "core/control/catalog/service_status.h"
#include "lib/base/time.h"

#define STOP_GRACE_DEFAULT (10 * KITH_SEC) /* default grace period */
#define STOP_AFTER_DEFAULT (1 * KITH_SEC)  /* default for `stop.after` */

/* Returns the specification's stop policy with defaults applied. */
struct stop_policy graceful_stop_policy(const struct service_spec *spec);

/* Returns a stopping instance of this slot that runs the version in effect on a live host and is not `abandoned`, or
 * NULL. */
const struct instance *graceful_stop_find_reusable(const struct catalog *c, const struct service *s,
                                                   const struct slot *slot);

#endif
