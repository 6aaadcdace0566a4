#ifndef KITH_CONTROL_REPLACED_INSTANCES_H
#define KITH_CONTROL_REPLACED_INSTANCES_H
/*
 * Deals with what a failover leaves on a previous home that cannot act, because its daemon is away or its disk has a
 * fault. Its kernel keeps the connections of frozen processes open, so their clients would wait forever.
 *
 *   replaced   an instance whose volume has failed over. It no longer counts as running, and each host resets its own
 *              connections to it.
 *   stranded   an instance that may call a replaced one, on the same host without a daemon. Nothing updates its routes,
 *              so its slot is placed elsewhere if possible. It then counts as replaced too.
 *
 * The lists are in `struct lost_hosts`, for the scheduler and the network plan.
 */
#include "core/control/storage/volume_ctx.h"

void replaced_instances_reconcile(struct volume_ctx *w);

#endif
