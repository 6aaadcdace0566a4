#ifndef KITH_BALANCE_ENDPOINT_STATS_H
#define KITH_BALANCE_ENDPOINT_STATS_H
/* What a client learns about one endpoint from its responses: a latency estimate, and a circuit breaker. */
#include <stdbool.h>
#include <stdint.h>

/* ---- latency ---- */

/*
 * An endpoint's latency estimate, from its recent requests: the peak EWMA of Twitter's Finagle. A sample above the
 * average replaces it immediately. Lower samples, and the passing of time, reduce it with a half-life of
 * EWMA_HALF_LIFE_MS. So an endpoint that becomes slow is avoided after one response, and tried again later.
 *
 * An estimate is one word, so that threads can update it without a lock: the upper half is the average, and the lower
 * half its timestamp. Times are 32-bit milliseconds of any clock. After 49 days without a request an old average may
 * appear recent, which costs one wrong choice.
 */

#define EWMA_HALF_LIFE_MS 7000
/* The minimum latency charged for an error, so that an endpoint that fails fast is not preferred. */
#define EWMA_ERROR_US 1000000

/* Adds a sample. An estimate of 0 means an unknown endpoint, and is never returned. */
uint64_t ewma_add_sample(uint64_t ewma, uint32_t now_ms, uint32_t took_us);

/* ---- inline, because these run for each candidate endpoint of each request ---- */

#define EWMA_STAMP_BITS     32
#define EWMA_DEFAULT_WEIGHT 100u

static inline uint32_t ewma_elapsed_ms(uint64_t ewma, uint32_t now_ms)
{
    uint32_t elapsed_ms = now_ms - (uint32_t)ewma;

    /* Another thread read the clock slightly later. */
    return elapsed_ms > INT32_MAX ? 0 : elapsed_ms;
}

/* Returns the average, decayed to `now_ms`. For speed, 2^-x for the fractional part of x is approximated in 16-bit
 * fixed point, by the parabola that is exact at 0, 0.5 and 1. The error is at most 0.3 %. */
static inline uint32_t ewma_current_us(uint64_t ewma, uint32_t now_ms)
{
    const uint64_t half_lives_per_ms = (UINT64_C(1) << 32) / EWMA_HALF_LIFE_MS + 1;
    uint64_t half_lives = ewma_elapsed_ms(ewma, now_ms) * half_lives_per_ms; /* 32.32 fixed point */
    uint32_t fraction = (uint32_t)half_lives >> 16, whole = (uint32_t)(half_lives >> 32);
    uint32_t decay = 65536 - (fraction * (44012 - (fraction * 11244 >> 16)) >> 16);

    return whole < 32 ? (uint32_t)((ewma >> EWMA_STAMP_BITS) * decay >> (16 + whole)) : 0;
}

/*
 * Returns the cost of one more request: latency times (in_flight + 1), divided by the weight relative to the default of
 * 100. For an unknown endpoint the first request is nearly free and a concurrent second one is expensive, so each new
 * endpoint is tried once. Returns UINT64_MAX if the weight is 0.
 */
static inline uint64_t ewma_cost(uint64_t ewma, uint32_t now_ms, uint32_t in_flight,
                                 uint32_t weight)
{
    uint64_t latency_us =
        ewma == 0 && in_flight > 0 ? EWMA_ERROR_US : ewma_current_us(ewma, now_ms);
    uint64_t cost = (latency_us + 1) * ((uint64_t)in_flight + 1);

    if (weight == EWMA_DEFAULT_WEIGHT)
        return cost; /* avoid the division, which would dominate the run time */
    return weight == 0 ? UINT64_MAX : cost * EWMA_DEFAULT_WEIGHT / weight;
}

/* ---- circuit breaker ---- */

/*
 * The circuit breaker of one endpoint. After BREAKER_ERRORS consecutive errors the endpoint is ejected for
 * BREAKER_EJECT_MS. Each further ejection is that much longer, up to BREAKER_EJECT_MAX_MS. After an ejection the
 * breaker is half-open: one error ejects the endpoint again, and one good response restores it. The count of ejections
 * is reset after BREAKER_EJECT_MAX_MS without an ejection.
 *
 * A breaker is one word, so that threads can update it without a lock. 0 is an unknown endpoint. Times are 32-bit
 * milliseconds, as above.
 */

#define BREAKER_ERRORS       5
#define BREAKER_EJECT_MS     5000
#define BREAKER_EJECT_MAX_MS 300000

uint64_t breaker_add_result(uint64_t breaker, uint32_t now_ms, bool good);

/* Layout, from the low bits: end of the last ejection (32 bits), number of ejections (16), consecutive errors (16). */
#define BREAKER_EJECTIONS_SHIFT 32
#define BREAKER_ERRORS_SHIFT    48
#define BREAKER_FIELD_MASK      UINT64_C(0xffff)

static inline bool breaker_is_open(uint64_t breaker, uint32_t now_ms)
{
    uint32_t left_ms = (uint32_t)breaker - now_ms;

    return (breaker >> BREAKER_EJECTIONS_SHIFT & BREAKER_FIELD_MASK) != 0 && left_ms != 0 &&
           left_ms <= BREAKER_EJECT_MAX_MS;
}

#endif
