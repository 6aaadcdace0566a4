#ifndef KITH_BALANCE_ENDPOINT_STATS_H
#define KITH_BALANCE_ENDPOINT_STATS_H
/* What a client learns about one endpoint from its responses: a latency estimate, and a circuit breaker. */
#include <stdbool.h>
#include <stdint.h>

/* ---- latency ---- */

/*
 * An endpoint's latency estimate ("pace"), from its recent requests: the peak EWMA of Twitter's Finagle. A sample above
 * the average replaces it immediately. Lower samples, and the passing of time, reduce it with a half-life of
 * PACE_HALF_MS. So an endpoint that becomes slow is avoided after one response, and tried again later.
 *
 * A pace is one word, so that threads can update it without a lock: the upper half is the average, and the lower half
 * its timestamp. Times are 32-bit milliseconds of any clock. After 49 days without a request an old average may appear
 * recent, which costs one wrong choice.
 */

#define PACE_HALF_MS 7000
#define PACE_ERROR_US                                                                              \
    1000000 /* an error counts as an answer that took so long, or the best liked would be who fails fastest */

/* 0 is an endpoint that nothing is known of. Never returns that. */
uint64_t pace_after(uint64_t pace, uint32_t now_ms, uint32_t took_us);

/* ---- reading one: here, because it is done for each endpoint of a service for each request ---- */

#define PACE_STAMP_BITS 32
#define PACE_WEIGHT     100u

static inline uint32_t pace_elapsed_ms(uint64_t pace, uint32_t now_ms)
{
    uint32_t elapsed_ms = now_ms - (uint32_t)pace;

    return elapsed_ms > INT32_MAX
               ? 0
               : elapsed_ms; /* another thread looked at the clock a little later */
}

/* 2 to the -x for the part of x below 1, in 65536ths, by the parabola that is right at 0, a half and 1, and nowhere
 * wrong by more than 0.3 %: three multiplications of small numbers, which is all that there is time for. */
static inline uint32_t pace_now_us(uint64_t pace, uint32_t now_ms)
{
    const uint64_t halves_per_ms = (UINT64_C(1) << 32) / PACE_HALF_MS + 1;
    uint64_t halves =
        pace_elapsed_ms(pace, now_ms) * halves_per_ms; /* its upper half is whole ones */
    uint32_t part = (uint32_t)halves >> 16, times = (uint32_t)(halves >> 32);
    uint32_t left = 65536 - (part * (44012 - (part * 11244 >> 16)) >> 16);

    return times < 32 ? (uint32_t)((pace >> PACE_STAMP_BITS) * left >> (16 + times)) : 0;
}

/*
 * What one more request costs there: its pace, times what it would have in hand then, for its share of the usual
 * weight, 100. Of one that nothing is known of the first request is nearly free, and a second one while that is under
 * way dear: so each new one is tried once. UINT64_MAX: it has no weight.
 */
static inline uint64_t pace_cost(uint64_t pace, uint32_t now_ms, uint32_t in_flight,
                                 uint32_t weight)
{
    uint64_t one_us = pace == 0 && in_flight > 0 ? PACE_ERROR_US : pace_now_us(pace, now_ms);
    uint64_t cost = (one_us + 1) * ((uint64_t)in_flight + 1);

    if (weight == PACE_WEIGHT)
        return cost; /* a division costs more than all else here */
    return weight == 0 ? UINT64_MAX : cost * PACE_WEIGHT / weight;
}

/* ---- circuit breaker ---- */

/*
 * The circuit breaker of one endpoint. After STANDING_ERRORS consecutive errors the endpoint is ejected for
 * STANDING_OUT_MS. Each further ejection is that much longer, up to STANDING_OUT_MAX_MS. After an ejection the breaker
 * is half-open: one error ejects the endpoint again, and one good response restores it. The count of ejections is reset
 * after STANDING_OUT_MAX_MS of good behaviour.
 *
 * A standing is one word, so that threads can update it without a lock. 0 is an unknown endpoint. Times are as for
 * a pace.
 */

#define STANDING_ERRORS     5
#define STANDING_OUT_MS     5000
#define STANDING_OUT_MAX_MS 300000

uint64_t standing_after(uint64_t standing, uint32_t now_ms, bool good);

/* The word: until when it is or was out (32 bits), how often it was (16), errors in a row (16). */
#define STANDING_TIMES_AT  32
#define STANDING_ERRORS_AT 48
#define STANDING_PART      UINT64_C(0xffff)

static inline bool standing_is_out(uint64_t standing, uint32_t now_ms)
{
    uint32_t left_ms = (uint32_t)standing - now_ms;

    return (standing >> STANDING_TIMES_AT & STANDING_PART) != 0 && left_ms != 0 &&
           left_ms <= STANDING_OUT_MAX_MS;
}

#endif
