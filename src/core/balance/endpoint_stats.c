#include "core/balance/endpoint_stats.h"

/* ---- latency ---- */

#define ONE (UINT64_C(1) << 24) /* a share of 1, in what follows */

/* 2 to the -x, for x from 0 to 1, by the first terms of its series; the last is such that 1 gives a half. */
static uint64_t half_to(uint64_t x)
{
    const uint64_t first = ONE * 693147 / 1000000, second = ONE * 240227 / 1000000,
                   third = ONE * 47080 / 1000000;

    return ONE - x * (first - x * (second - x * third / ONE) / ONE) / ONE;
}

/* What is left of an average of 1 after so long: exactly, since answers come after a millisecond, too, and each takes
 * its share. */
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
        return pace; /* its stamp stays, or a thousand answers a second would never bring it down */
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
        return standing; /* answers to requests from before */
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
