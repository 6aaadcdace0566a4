#ifndef KITH_CONTROL_DISK_LIMIT_H
#define KITH_CONTROL_DISK_LIMIT_H
/*
 * resources.limits.disk: the maximum size of an instance's directory. The host measures it periodically, more often
 * near the limit, and for at most one part in DISK_LIMIT_SHARE of the time. It warns from DISK_LIMIT_WARN percent. An
 * instance over the limit is stopped and has failed, since a restart would find the same directory. A manual restart or
 * another version starts it here again; a slot whose data is a cache continues elsewhere.
 */
#include "core/control/common/context.h"

struct local;

#define DISK_LIMIT_FIRST_DELAY (5 * KITH_SEC) /* after the instance's start */
#define DISK_LIMIT_INTERVAL    (3 * KITH_MIN)
#define DISK_LIMIT_NEAR        (20 * KITH_SEC) /* the interval once half of the limit is used */
#define DISK_LIMIT_SHARE       20
#define DISK_LIMIT_WARN        90

/* For PHASE_UP. Requests a measurement of the directory when one is due. Returns when to call again, or KITH_NEVER. */
kith_time disk_limit_tick(struct turn *t, struct local *i);
/* Handles the result of a measurement. */
void disk_limit_on_measured(struct context *c, struct turn *t, struct local *i, uint64_t bytes);

#endif
