#ifndef KITH_CONTROL_OUTAGE_CHECK_H
#define KITH_CONTROL_OUTAGE_CHECK_H
/*
 * Health checks of imported services while the bridge (the peering with their cluster) is down. The services may still
 * work, so their health is left unchanged for OUTAGE_CHECK_DELAY. Then the top-ranked gateway opens a TCP connection to
 * each endpoint every OUTAGE_CHECK_INTERVAL, and marks unreachable endpoints as critical. After OUTAGE_CHECK_EXPIRY all
 * imports are deleted. When the bridge reconnects, anti-entropy overwrites these changes.
 */
#include "core/state/turn.h"

#define OUTAGE_CHECK_DELAY      (30 * KITH_SEC)
#define OUTAGE_CHECK_INTERVAL   (10 * KITH_SEC)
#define OUTAGE_CHECK_EXPIRY     (24 * KITH_HOUR)
#define OUTAGE_CHECK_TIMEOUT    (1500 * KITH_MS) /* How long a round waits for its probes. */
#define OUTAGE_CHECK_PROBES_MAX 1024u /* Per round; further endpoints keep their health. */

struct context;

struct outage_check { /* A zeroed struct is valid and empty. */
    struct outage_probe *probes;
    uint32_t count, results_n;
    uint64_t first_check;     /* Check number of the round's first probe. */
    kith_time round_start_us; /* Start of the current round; 0 if none is running. */
    kith_time next_round_us;
};

void outage_check_deinit(struct outage_check *s);
/* Call while the bridge is down, which it has been since since_us. Returns the time of the next call. */
kith_time outage_check_reconcile(struct outage_check *s, struct context *c, struct turn *t,
                                 struct bytes bridge, kith_time since_us);
/* Handles a check result. Returns false if it is not part of the current round. */
bool outage_check_on_result(struct outage_check *s, const struct event_checked *e);

#endif
