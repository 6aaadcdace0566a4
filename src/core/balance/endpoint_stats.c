#include "core/balance/endpoint_stats.h"

/* ---- latency ---- */

#define ONE (UINT64_C(1) << 24) /* 1.0 in fixed point */

/* Returns 2^-x for x in [0, 1] by a truncated Taylor series. The last coefficient is adjusted so that x = 1 gives
 * 0.5. */
static uint64_t exp2_negative(uint64_t x)
{
    const uint64_t first = ONE * 693147 / 1000000, second = ONE * 240227 / 1000000,
                   third = ONE * 47080 / 1000000;

    return ONE - x * (first - x * (second - x * third / ONE) / ONE) / ONE;
}

/* Returns the weight that the old average keeps after `elapsed_ms`. It must be precise, because samples that are
 * only a millisecond apart must still contribute. */
static uint64_t decay_factor(uint32_t elapsed_ms)
{
    uint32_t half_lives = elapsed_ms / EWMA_HALF_LIFE_MS, rest_ms = elapsed_ms % EWMA_HALF_LIFE_MS;

    return half_lives >= 24 ? 0 : exp2_negative(rest_ms * ONE / EWMA_HALF_LIFE_MS) >> half_lives;
}

static uint64_t pack_ewma(uint64_t average_us, uint32_t now_ms)
{
    return (average_us ? average_us : 1) << EWMA_STAMP_BITS | now_ms;
}

uint64_t ewma_add_sample(uint64_t ewma, uint32_t now_ms, uint32_t took_us)
{
    uint64_t average_us = ewma >> EWMA_STAMP_BITS;
    uint32_t elapsed_ms = ewma_elapsed_ms(ewma, now_ms);

    if (average_us == 0 || took_us >= average_us)
        return pack_ewma(took_us, now_ms);
    if (elapsed_ms == 0)
        /* Keep the timestamp, or 1,000 responses per second would never lower the average. */
        return ewma;
    uint64_t decay = decay_factor(elapsed_ms);

    return pack_ewma((average_us * decay + took_us * (ONE - decay)) / ONE, now_ms);
}

/* ---- circuit breaker ---- */

static uint64_t pack_breaker(uint32_t until_ms, uint64_t ejections, uint64_t errors)
{
    return errors << BREAKER_ERRORS_SHIFT | ejections << BREAKER_EJECTIONS_SHIFT | until_ms;
}

uint64_t breaker_add_result(uint64_t breaker, uint32_t now_ms, bool good)
{
    uint32_t until_ms = (uint32_t)breaker;
    uint64_t ejections = breaker >> BREAKER_EJECTIONS_SHIFT & BREAKER_FIELD_MASK,
             errors = breaker >> BREAKER_ERRORS_SHIFT;

    if (breaker_is_open(breaker, now_ms))
        return breaker; /* ignore responses to requests sent before the ejection */
    if (ejections && now_ms - until_ms > BREAKER_EJECT_MAX_MS)
        ejections = 0;
    if (good)
        return pack_breaker(until_ms, ejections, 0);
    if (errors + 1 < BREAKER_ERRORS)
        return pack_breaker(until_ms, ejections, errors + 1);
    uint64_t eject_ms = (ejections + 1) * BREAKER_EJECT_MS;

    if (eject_ms > BREAKER_EJECT_MAX_MS)
        eject_ms = BREAKER_EJECT_MAX_MS;
    else
        ejections++;
    return pack_breaker(now_ms + (uint32_t)eject_ms, ejections, BREAKER_ERRORS - 1);
}
