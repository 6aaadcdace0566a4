#ifndef KITH_GOSSIP_TOPIC_DEDUP_H
#define KITH_GOSSIP_TOPIC_DEDUP_H
/*
 * Deduplicates pub/sub messages and limits their rate by origin, the peer that published them. Each message is accepted
 * once, and no origin exceeds its budget, whichever peer forwards its messages.
 *
 * Each origin has a sliding window over its newest TOPIC_DEDUP_WINDOW sequence numbers. Older numbers count as seen.
 * Beyond TOPIC_DEDUP_ORIGINS origins, the least recently active is evicted. `boot` identifies one run of the origin's
 * daemon: a later boot resets the window, and messages of an earlier boot are stale.
 */
#include "lib/base/token_bucket.h"
#include "lib/base/ulid.h"

#define TOPIC_DEDUP_WINDOW  8192 /* almost one second at an origin's maximum rate */
#define TOPIC_DEDUP_ORIGINS 1024 /* 1 KiB each */

struct topic_dedup;

struct topic_dedup *topic_dedup_new(void);
void topic_dedup_free(struct topic_dedup *s);

enum topic_dedup_result {
    TOPIC_DEDUP_NEW,
    TOPIC_DEDUP_DUPLICATE,
    TOPIC_DEDUP_STALE,
    TOPIC_DEDUP_THROTTLED
};

/* Marks the message as seen. TOPIC_DEDUP_THROTTLED: the origin has exceeded the rate `per_origin`. */
enum topic_dedup_result topic_dedup_record(struct topic_dedup *s, const struct ulid *origin,
                                           const struct ulid *boot, uint64_t seq,
                                           struct token_rate per_origin, kith_time now_us);

#endif
