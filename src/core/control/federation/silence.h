#ifndef KITH_CONTROL_SILENCE_H
#define KITH_CONTROL_SILENCE_H
/*
 * Health checks of another cluster's services while no gateway is connected to it. Those services may still work, so
 * nothing changes for SILENCE_TIMEOUT. Then the first carrier connects to the port of each endpoint, every
 * SILENCE_INTERVAL. An endpoint is critical while it does not accept connections. After SILENCE_EXPIRY all imports are
 * dropped. When the other side returns, its exports differ from this state, and so replace it.
 */
#include "core/state/turn.h"

#define SILENCE_TIMEOUT    (30 * KITH_SEC)
#define SILENCE_INTERVAL   (10 * KITH_SEC)
#define SILENCE_EXPIRY     (24 * KITH_HOUR)
#define SILENCE_WAIT       (1500 * KITH_MS) /* How long a round waits for its probes. */
#define SILENCE_PROBES_MAX 1024u            /* Per round; further endpoints keep their health. */

struct context;

struct silence { /* A zeroed struct is valid and empty. */
    struct silence_probe *probes;
    uint32_t count, results_n;
    uint64_t first_check;     /* Check number of the round's first probe. */
    kith_time round_start_us; /* Start of the current round; 0 if none is running. */
    kith_time next_round_us;
};

void silence_deinit(struct silence *s);
/* Call while the bridge is down, which it has been since since_us. Returns the time of the next call. */
kith_time silence_reconcile(struct silence *s, struct context *c, struct turn *t,
                            struct bytes bridge, kith_time since_us);
/* Handles a check result. Returns false if it is not part of the current round. */
bool silence_on_check_result(struct silence *s, const struct event_checked *e);

#endif
