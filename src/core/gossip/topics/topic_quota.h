#ifndef KITH_GOSSIP_TOPIC_QUOTA_H
#define KITH_GOSSIP_TOPIC_QUOTA_H
/*
 * Rate limits (token buckets) for the pub/sub messages that leave this peer. The caller decides what happens to a
 * message over the limit.
 *
 * A peer may publish TOPIC_QUOTA_MESSAGES and TOPIC_QUOTA_BYTES a second. Normal messages leave a fifth of the burst
 * for higher priorities, and low-priority messages leave half. All copies of a peer's own and forwarded messages
 * together may use TOPIC_QUOTA_LANE_BYTES a second. Own and forwarded traffic are each guaranteed half, and may borrow
 * the other's unused share. Membership traffic has its own connections and queues, and is not slowed by these limits.
 */
#include "core/wire/gen/topic.h"
#include "lib/base/token_bucket.h"

#include <stddef.h>

#define TOPIC_QUOTA_MESSAGES 10000u
#define TOPIC_QUOTA_BYTES    (4u << 20)
/* A lane is a class of traffic with its own connections. This limit is for the lane of all topic messages. */
#define TOPIC_QUOTA_LANE_BYTES (16u << 20)
/* The cost of a message beyond its topic and payload: ids, and its part of an envelope. */
#define TOPIC_QUOTA_OVERHEAD_BYTES 128u

enum topic_quota_share { TOPIC_QUOTA_OWN, TOPIC_QUOTA_FORWARDED, TOPIC_QUOTA_SHARES };

struct topic_quota { /* all buckets are full when zeroed */
    struct token_bucket messages, bytes, lane[TOPIC_QUOTA_SHARES];
};

/* The rate that a receiver accepts from each origin (publishing peer). It is higher than the origin's own limit,
 * because the two buckets are not synchronized. */
extern const struct token_rate topic_quota_receive_rate;

/* The bytes charged for one copy of a message. */
uint32_t topic_quota_cost(struct bytes topic, struct bytes payload);

/* Charges a locally published message that is sent as `copies` copies. If a limit is exceeded, charges nothing and
 * returns false. */
bool topic_quota_charge_publish(struct topic_quota *s, kith_time now_us,
                                enum topic_priority priority, uint32_t cost, size_t copies);
/* Likewise for a forwarded message, which counts only against the lane's limit. */
bool topic_quota_charge_forward(struct topic_quota *s, kith_time now_us, uint32_t cost,
                                size_t copies);

#endif
