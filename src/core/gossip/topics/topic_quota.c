#include "core/gossip/topics/topic_quota.h"

static const struct token_rate origin_messages = {TOPIC_QUOTA_MESSAGES,
                                                  TOPIC_QUOTA_MESSAGES * 2 / 5};
static const struct token_rate origin_bytes = {TOPIC_QUOTA_BYTES, TOPIC_QUOTA_BYTES / 2};
static const struct token_rate lane_half = {TOPIC_QUOTA_LANE_BYTES / 2, TOPIC_QUOTA_LANE_BYTES / 4};

const struct token_rate topic_quota_receive_rate = {TOPIC_QUOTA_MESSAGES * 3 / 2,
                                                    TOPIC_QUOTA_MESSAGES};

uint32_t topic_quota_cost(struct bytes topic, struct bytes payload)
{
    return (uint32_t)(topic.len + payload.len) + TOPIC_QUOTA_OVERHEAD_BYTES;
}

/* Charges the share's own bucket, or else the other share's bucket while that stays half full. */
static bool charge_lane(struct topic_quota *s, kith_time now_us, enum topic_quota_share share,
                        uint32_t cost)
{
    enum topic_quota_share other =
        share == TOPIC_QUOTA_OWN ? TOPIC_QUOTA_FORWARDED : TOPIC_QUOTA_OWN;
    return token_bucket_take(&s->lane[share], lane_half, now_us, cost, /* reserve_permille= */ 0) ||
           token_bucket_take(&s->lane[other], lane_half, now_us, cost, /* reserve_permille= */ 500);
}

/* The part of the burst, in permille, that a message must leave for higher priorities. */
static uint32_t reserve_of(enum topic_priority priority)
{
    switch (priority) {
    case TOPIC_PRIORITY_LOW:
        return 500;
    case TOPIC_PRIORITY_HIGH:
        return 0;
    case TOPIC_PRIORITY_NORMAL:
        break;
    }
    return 200;
}

bool topic_quota_charge_publish(struct topic_quota *s, kith_time now_us,
                                enum topic_priority priority, uint32_t cost, size_t copies)
{
    uint32_t reserve = reserve_of(priority);
    if (!token_bucket_can_take(&s->messages, origin_messages, now_us, 1, reserve) ||
        !token_bucket_can_take(&s->bytes, origin_bytes, now_us, cost, reserve))
        return false;
    if (copies > 0 && !charge_lane(s, now_us, TOPIC_QUOTA_OWN, cost * (uint32_t)copies))
        return false;
    token_bucket_take(&s->messages, origin_messages, now_us, 1, reserve);
    token_bucket_take(&s->bytes, origin_bytes, now_us, cost, reserve);
    return true;
}

bool topic_quota_charge_forward(struct topic_quota *s, kith_time now_us, uint32_t cost,
                                size_t copies)
{
    return copies == 0 || charge_lane(s, now_us, TOPIC_QUOTA_FORWARDED, cost * (uint32_t)copies);
}
