#include "core/flags/flag_guard.h"

#define FRACTION  24                  /* precision of the fixed-point logarithms */
#define COUNT_MAX (UINT64_C(1) << 32) /* keeps all products within 64 bits */

struct sample {
    uint64_t events, of;
};

/* Fixed-point log2 of x > 0. Squares the mantissa once for each fractional bit. */
static int64_t log2_fixed(uint64_t x)
{
    int top = 63 - __builtin_clzll(x);
    uint64_t mantissa = top > 31 ? x >> (top - 31) : x << (31 - top);
    int64_t ret = top;

    for (int i = 0; i < FRACTION; i++) {
        mantissa = mantissa * mantissa >> 31;
        ret = 2 * ret + (int64_t)(mantissa >> 32);
        mantissa >>= mantissa >> 32;
    }
    return ret;
}

/* log2 of the likelihood ratio for 2^doublings times the rate. */
static int64_t evidence_bits(struct sample arm, struct sample beside, unsigned doublings)
{
    int64_t cost = log2_fixed((arm.of << doublings) + beside.of) - log2_fixed(arm.of + beside.of);

    return ((int64_t)(arm.events * doublings << FRACTION) -
            (int64_t)(arm.events + beside.events) * cost) /
           (INT64_C(1) << FRACTION);
}

static enum flag_verdict compare(struct sample arm, struct sample beside)
{
    while (arm.of >= COUNT_MAX || beside.of >= COUNT_MAX) {
        arm = (struct sample){arm.events / 2, arm.of / 2};
        beside = (struct sample){beside.events / 2, beside.of / 2};
    }
    if (!arm.of || !beside.of || arm.events > arm.of || beside.events > beside.of)
        return FLAG_VERDICT_FINE;
    int64_t twice = evidence_bits(arm, beside, 1), many = evidence_bits(arm, beside, 4);
    int64_t bits = twice > many ? twice : many;

    if (bits >= FLAG_GUARD_SURE_BITS && arm.events >= FLAG_GUARD_EVENTS)
        return FLAG_VERDICT_WORSE;
    return bits >= FLAG_GUARD_DOUBT_BITS ? FLAG_VERDICT_DOUBTFUL : FLAG_VERDICT_FINE;
}

static enum flag_verdict judge_errors(const struct flag_tally *arm, const struct flag_tally *beside,
                                      struct buf *why)
{
    enum flag_verdict verdict = compare((struct sample){arm->errors, arm->requests},
                                        (struct sample){beside->errors, beside->requests});

    if (verdict != FLAG_VERDICT_FINE)
        buf_printf(why, "%llu of %llu requests failed, against %llu of %llu",
                   (unsigned long long)arm->errors, (unsigned long long)arm->requests,
                   (unsigned long long)beside->errors, (unsigned long long)beside->requests);
    return verdict;
}

static enum flag_verdict compare_slow(const struct histogram *arm, const struct histogram *beside)
{
    struct sample slow = {0, arm->count}, others = {0, beside->count};

    for (uint32_t i = HISTOGRAM_BUCKETS; i-- > 0;) {
        if (10 * (others.events + beside->bucket[i]) > beside->count)
            break;
        others.events += beside->bucket[i];
        slow.events += arm->bucket[i];
    }
    return compare(slow, others);
}

static enum flag_verdict judge_latency(const struct histogram *arm, const struct histogram *beside,
                                       struct buf *why)
{
    static const uint32_t permilles[] = {500, 950};
    enum flag_verdict verdict = compare_slow(arm, beside);

    for (unsigned i = 0; verdict != FLAG_VERDICT_FINE && i < 2; i++) {
        kith_time took_us = histogram_quantile(arm, permilles[i]);
        kith_time usual_us = histogram_quantile(beside, permilles[i]);

        if (took_us < usual_us + usual_us / 2 + FLAG_GUARD_SLOWER_US)
            continue;
        buf_printf(why, "the p%u of requests was %lld.%lld ms, against %lld.%lld ms",
                   (unsigned)permilles[i] / 10, (long long)took_us / 1000,
                   (long long)took_us / 100 % 10, (long long)usual_us / 1000,
                   (long long)usual_us / 100 % 10);
        return verdict;
    }
    return FLAG_VERDICT_FINE;
}

enum flag_verdict flag_guard(const struct flag_tally *arm, const struct flag_tally *beside,
                             struct buf *why)
{
    struct buf of_errors = {0}, of_latency = {0};
    enum flag_verdict errors = judge_errors(arm, beside, &of_errors);
    enum flag_verdict latency = judge_latency(&arm->took, &beside->took, &of_latency);

    buf_str(why, buf_cstr(latency > errors ? &of_latency : &of_errors));
    buf_deinit(&of_errors);
    buf_deinit(&of_latency);
    return latency > errors ? latency : errors;
}
