#ifndef KITH_SHELL_COUNTS_H
#define KITH_SHELL_COUNTS_H
/*
 * The counters of the daemon's I/O layer (the "shell" around the state machine), for `kith host info`: queues by lane
 * (lane.NAME.queued and so on), connections and refused handshakes (shell.*), and syncs and disk space of the registry
 * (store.*).
 */
#include "core/wire/effect.h"
#include "daemon/net/transport.h"
#include "daemon/store/store.h"
#include "lib/base/arena.h"

/* Allocates the list and the names in `mem`. If `store` is NULL, its counters are omitted. */
void counts_collect(struct event_counters_read *ret, const struct transport *t,
                    const struct store *store, struct arena *mem);

/* ---- rates for the metrics history ---- */

/*
 * Adds the bytes that the peer's sockets sent and received to the metrics that the state machine reports to the
 * history. Only the peer's thread knows them.
 */

struct gossip_metrics { /* start zeroed; the first call yields no rates */
    uint64_t in, out;
    kith_time sampled_us;
};

/* Returns a copy of the EFFECT_METRICS `e` with the rates added. The new list is allocated in `mem`. */
struct effect gossip_metrics_add(struct gossip_metrics *g, const struct effect *e,
                                 const struct transport *t, kith_time now_us, struct arena *mem);

#endif
