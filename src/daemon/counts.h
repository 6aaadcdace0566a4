#ifndef KITH_SHELL_COUNTS_H
#define KITH_SHELL_COUNTS_H
/*
 * The shell's counters, as named numbers for `kith info`: queues by lane (lane.NAME.queued and so on), connections and
 * refused handshakes (shell.*), and syncs and disk space of the registry (store.*).
 */
#include "core/wire/effect.h"
#include "daemon/net/transport.h"
#include "daemon/store/store.h"
#include "lib/base/arena.h"

/* Lists and names in mem. `store` may be NULL: then its counters are omitted. */
void counts_take(struct event_counted *ret, const struct transport *t, const struct store *store,
                 struct arena *mem);

/* ---- rates for the metrics history ---- */

/*
 * Adds the bytes that the peer's sockets sent and received to the metrics that the state machine reports to the
 * history. Only the peer's thread knows them.
 */

struct gossip_metrics { /* zeroed: the first time gives no rates */
    uint64_t in, out;
    kith_time at_us;
};

/* `e` is EFFECT_METRICS; the list that it then has lies in mem. */
struct effect gossip_metrics_add(struct gossip_metrics *g, const struct effect *e,
                                 const struct transport *t, kith_time now_us, struct arena *mem);

#endif
