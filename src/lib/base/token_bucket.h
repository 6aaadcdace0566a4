#ifndef KITH_BASE_TOKEN_BUCKET_H
#define KITH_BASE_TOKEN_BUCKET_H
/*
 * A token bucket: a rate in units per second (bytes, messages, requests), and a burst that is available after idle
 * time. A part can be reserved for higher priorities. It uses only integers: the level is kept in millionths of a unit,
 * so no rate is rounded.
 */
#include "lib/base/time.h"

#include <stdint.h>

struct token_rate {
    uint32_t per_second, burst; /* units; at most 2^31 each */
};

struct token_bucket { /* a zeroed bucket starts full */
    bool initialized;
    int64_t left_millionths;
    kith_time refilled_us;
};

/* Consumes `cost` units. Returns false instead if less than `reserve_permille` of the burst would remain. */
bool token_bucket_take(struct token_bucket *b, struct token_rate rate, kith_time now_us,
                       uint32_t cost, uint32_t reserve_permille);
/* True if token_bucket_take() would succeed. Consumes nothing. */
bool token_bucket_can_take(struct token_bucket *b, struct token_rate rate, kith_time now_us,
                           uint32_t cost, uint32_t reserve_permille);

#endif
