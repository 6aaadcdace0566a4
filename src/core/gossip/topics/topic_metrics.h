#ifndef KITH_GOSSIP_TOPIC_METRICS_H
#define KITH_GOSSIP_TOPIC_METRICS_H
/*
 * Metrics per pub/sub topic, for `kith host info`: message counts, and the latency from the publisher to this peer
 * (histogram.h), regardless of the local recipient. The latency uses both wall clocks, so it includes their difference.
 * Topics beyond TOPIC_METRICS_MAX are counted together under the empty name.
 */
#include "core/wire/gen/topic.h"
#include "lib/base/arena.h"
#include "lib/base/histogram.h"

#define TOPIC_METRICS_MAX 64

struct topic_counters {
    struct bytes name;
    uint64_t published, dropped, received, delivered;
    uint64_t max_us;
    struct histogram latency;
};

struct topic_metrics;

struct topic_metrics *topic_metrics_new(void);
void topic_metrics_free(struct topic_metrics *m);

/* Returns a topic's counters, never NULL. `m` owns them. */
struct topic_counters *topic_metrics_get(struct topic_metrics *m, struct bytes topic);
/* negative values count as 0 */
void topic_metrics_add_latency(struct topic_counters *t, int64_t latency_us);

/* Lists all topics, with the overflow entry last. The array is allocated in `mem`. */
uint32_t topic_metrics_list(const struct topic_metrics *m, struct arena *mem,
                            const struct topic_info **ret);

#endif
