#ifndef KITH_CONTROL_POOL_REPORTS_H
#define KITH_CONTROL_POOL_REPORTS_H
/*
 * Handles what the daemon reports about this host's pool as a whole (pool_ops.h): that it has run out of space, and
 * which copy sets it contains.
 *
 * A disk that was absent or has been reverted can have sets without a copy row. Such a set is dropped if its volumes
 * are on a live host. Any other is only reported, because it may be the last copy of something.
 */
#include "core/control/storage/volume_ctx.h"

/* Call before tasks_on_result(). */
void pool_reports_on_result(struct tasks *tasks, struct context *c, struct turn *t,
                            const struct event_data_moved *e);

#endif
