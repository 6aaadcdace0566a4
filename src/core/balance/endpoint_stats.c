#include "core/balance/endpoint_stats.h"

/* ---- latency ---- */

#define ONE (UINT64_C(1) << 24) /* 1.0 in fixed point */

/* Returns 2^-x for x in [0, 1] by a truncated Taylor series. The last coefficient is adjusted so that x = 1 gives
 * 0.5. */
static uint64_t half_to(uint64_t x)
{
    const uint64_t first = ONE * 693147 / 1000000, second = ONE * 240227 / 1000000,
                   third = ONE * 47080 / 1000000;

    return ONE - x * (first - x * (second - x * third / ONE) / ONE) / ONE;
}

/* Returns the weight that the old average keeps after `elapsed_ms`. It must be precise, because samples that are
 * only a millisecond apart must still contribute. */
static uint64_t left_after(uint32_t elapsed_ms)
{
    uint32_t halves = elapsed_ms / PACE_HALF_MS, rest_ms = elapsed_ms % PACE_HALF_MS;

    return halves >= 24 ? 0 : half_to(rest_ms * ONE / PACE_HALF_MS) >> halves;
}

static uint64_t pace_of(uint64_t average_us, uint32_t now_ms)
{
    return (average_us ? average_us : 1) << PACE_STAMP_BITS | now_ms;
}

uint64_t pace_after(uint64_t pace, uint32_t now_ms, uint32_t took_us)
{
    uint64_t average_us = pace >> PACE_STAMP_BITS;
    uint32_t elapsed_ms = pace_elapsed_ms(pace, now_ms);

    if (average_us == 0 || took_us >= average_us)
        return pace_of(took_us, now_ms);
    if (elapsed_ms == 0)
        /* Keep the timestamp, or 1,000 responses per second would never lower the average. */
        return pace;
    uint64_t left = left_after(elapsed_ms);

    return pace_of((average_us * left + took_us * (ONE - left)) / ONE, now_ms);
}

/* ---- circuit breaker ---- */

static uint64_t standing_of(uint32_t until_ms, uint64_t times, uint64_t errors)
{
    return errors << STANDING_ERRORS_AT | times << STANDING_TIMES_AT | until_ms;
}

uint64_t standing_after(uint64_t standing, uint32_t now_ms, bool good)
{
    uint32_t until_ms = (uint32_t)standing;
    uint64_t times = standing >> STANDING_TIMES_AT & STANDING_PART,
             errors = standing >> STANDING_ERRORS_AT;

    if (standing_is_out(standing, now_ms))
        return standing; /* ignore responses to requests sent before the ejection */
    if (times && now_ms - until_ms > STANDING_OUT_MAX_MS)
        times = 0;
    if (good)
        return standing_of(until_ms, times, 0);
    if (errors + 1 < STANDING_ERRORS)
        return standing_of(until_ms, times, errors + 1);
    uint64_t out_ms = (times + 1) * STANDING_OUT_MS;

    if (out_ms > STANDING_OUT_MAX_MS)
        out_ms = STANDING_OUT_MAX_MS;
    else
        times++;
    return standing_of(now_ms + (uint32_t)out_ms, times, STANDING_ERRORS - 1);
}
