#ifndef KITH_GOSSIP_METER_H
#define KITH_GOSSIP_METER_H
/*
 * Metrics per pub/sub topic, for `kith info`: message counts, and the latency from the publisher to this peer
 * (histogram.h), regardless of the local recipient. The latency uses both wall clocks, so it includes their difference.
 * Topics beyond TOPIC_METRICS_MAX are counted together under the empty name.
 */
#include "core/wire/gen/topic.h"
#include "lib/base/arena.h"
#include "lib/base/histogram.h"

#define METER_TOPICS 64

struct meter_topic {
    struct bytes name;
    uint64_t published, dropped, received, delivered;
    uint64_t max_us;
    struct histogram latency;
};

struct meter;

struct meter *meter_new(void);
void meter_free(struct meter *m);

/* Returns a topic's counters, never NULL. `m` owns them. */
struct meter_topic *meter_get(struct meter *m, struct bytes topic);
void meter_add_latency(struct meter_topic *t, int64_t latency_us); /* negative values count as 0 */

/* Lists all topics, with the overflow entry last. The array is allocated in `mem`. */
uint32_t meter_read(const struct meter *m, struct arena *mem, const struct topic_info **ret);

#endif
