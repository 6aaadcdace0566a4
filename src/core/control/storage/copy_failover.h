#ifndef KITH_CONTROL_COPY_FAILOVER_H
#define KITH_CONTROL_COPY_FAILOVER_H
/*
 * Promotes this host's standby copy of a set whose home is down or has a fault (copy_health.h), after the home has lost
 * its lease (write_lease.h). catalog/copy_status.h decides whether the copy qualifies, and this module decides when.
 *
 * A failover loses the writes since the last pass, while a frozen home that returns loses none. So the home gets
 * `failover_wait` to return, from when its writers stopped, if:
 *
 * - its kernel responds, although its daemon does not;
 * - its disk hangs or is full;
 * - it has had no chance to renew its lease, because the majority has only just formed again.
 *
 * A synchronous standby (sync_standby.h) loses nothing, so by default it waits only for the last of these reasons.
 *
 * The wait runs once for an outage, however often its symptom changes. Time without a majority does not count.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_OUTAGE_WAIT (1 * KITH_MIN) /* the shortest wait after the whole cluster was down */

/* Runs only while this host sees a majority of the voters. Valid when zeroed. */
struct majority_clock {
    bool is_running;
    kith_time elapsed_us, updated_us;
    kith_time formed_us; /* when it last began to run, as turn.now_us */
};

void copy_failover_reconcile(struct majority_clock *clock, struct volume_ctx *w);

#endif
