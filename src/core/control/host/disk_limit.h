#ifndef KITH_CONTROL_DISK_LIMIT_H
#define KITH_CONTROL_DISK_LIMIT_H
/*
 * Enforces resources.limits.disk, the maximum size of an instance's directory. The size is measured periodically, and
 * more often near the limit. To bound the load, the pause after a measurement is at least DISK_LIMIT_PAUSE_FACTOR times
 * its duration.
 *
 * An instance over the limit is stopped and marked as failed, since a restart would find the same directory. A manual
 * restart or a new version starts it here again. If its data is only a cache, it is rescheduled to another host.
 */
#include "core/control/common/context.h"

struct local_instance;

#define DISK_LIMIT_FIRST_DELAY   (5 * KITH_SEC) /* after the instance's start */
#define DISK_LIMIT_INTERVAL      (3 * KITH_MIN)
#define DISK_LIMIT_FAST_INTERVAL (20 * KITH_SEC) /* the interval once half of the limit is used */
#define DISK_LIMIT_PAUSE_FACTOR  20
#define DISK_LIMIT_WARN_PERCENT  90

/* For PHASE_UP. Requests a measurement of the directory when one is due. Returns when to call again, or KITH_NEVER. */
kith_time disk_limit_tick(struct turn *t, struct local_instance *i);
/* Handles the result of a measurement. */
void disk_limit_on_measured(struct context *c, struct turn *t, struct local_instance *i,
                            uint64_t bytes);

#endif
