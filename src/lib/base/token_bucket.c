#include "lib/base/token_bucket.h"

#define UNIT INT64_C(1000000)

static void refill_bucket(struct token_bucket *b, struct token_rate rate, kith_time now_us)
{
    int64_t full = (int64_t)rate.burst * UNIT;
    kith_time elapsed_us = now_us - b->refilled_us;
    kith_time time_to_fill_us = full / (int64_t)rate.per_second + 1;

    if (!b->initialized || elapsed_us >= time_to_fill_us)
        b->left_millionths = full;
    else if (elapsed_us > 0)
        b->left_millionths += elapsed_us * (int64_t)rate.per_second;
    if (b->left_millionths > full)
        b->left_millionths = full;
    b->initialized = true;
    b->refilled_us = now_us;
}

bool token_bucket_can_take(struct token_bucket *b, struct token_rate rate, kith_time now_us,
                           uint32_t cost, uint32_t reserve_permille)
{
    int64_t reserve = (int64_t)rate.burst * UNIT / 1000 * (int64_t)reserve_permille;

    refill_bucket(b, rate, now_us);
    return b->left_millionths - (int64_t)cost * UNIT >= reserve;
}

bool token_bucket_take(struct token_bucket *b, struct token_rate rate, kith_time now_us,
                       uint32_t cost, uint32_t reserve_permille)
{
    if (!token_bucket_can_take(b, rate, now_us, cost, reserve_permille))
        return false;
    b->left_millionths -= (int64_t)cost * UNIT;
    return true;
}
