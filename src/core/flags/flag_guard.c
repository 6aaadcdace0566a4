#include "core/flags/flag_guard.h"

#define FRACTION_BITS 24                  /* precision of the fixed-point logarithms */
#define COUNT_MAX     (UINT64_C(1) << 32) /* keeps all products within 64 bits */

struct sample {
    uint64_t events, total;
};

/* Fixed-point log2 of x > 0. Squares the mantissa once for each fractional bit. */
static int64_t log2_fixed(uint64_t x)
{
    int top = 63 - __builtin_clzll(x);
    uint64_t mantissa = top > 31 ? x >> (top - 31) : x << (31 - top);
    int64_t ret = top;

    for (int i = 0; i < FRACTION_BITS; i++) {
        mantissa = mantissa * mantissa >> 31;
        ret = 2 * ret + (int64_t)(mantissa >> 32);
        mantissa >>= mantissa >> 32;
    }
    return ret;
}

/* log2 of the likelihood ratio for 2^doublings times the rate. */
static int64_t evidence_bits(struct sample arm, struct sample baseline, unsigned doublings)
{
    int64_t cost = log2_fixed((arm.total << doublings) + baseline.total) -
                   log2_fixed(arm.total + baseline.total);

    return ((int64_t)(arm.events * doublings << FRACTION_BITS) -
            (int64_t)(arm.events + baseline.events) * cost) /
           (INT64_C(1) << FRACTION_BITS);
}

static enum flag_verdict compare_rates(struct sample arm, struct sample baseline)
{
    while (arm.total >= COUNT_MAX || baseline.total >= COUNT_MAX) {
        arm = (struct sample){arm.events / 2, arm.total / 2};
        baseline = (struct sample){baseline.events / 2, baseline.total / 2};
    }
    if (!arm.total || !baseline.total || arm.events > arm.total || baseline.events > baseline.total)
        return FLAG_VERDICT_FINE;
    int64_t twice = evidence_bits(arm, baseline, 1), many = evidence_bits(arm, baseline, 4);
    int64_t bits = twice > many ? twice : many;

    if (bits >= FLAG_GUARD_SURE_BITS && arm.events >= FLAG_GUARD_EVENTS)
        return FLAG_VERDICT_WORSE;
    return bits >= FLAG_GUARD_DOUBT_BITS ? FLAG_VERDICT_DOUBTFUL : FLAG_VERDICT_FINE;
}

static enum flag_verdict evaluate_errors(const struct flag_tally *arm,
                                         const struct flag_tally *baseline, struct buf *why)
{
    enum flag_verdict verdict =
        compare_rates((struct sample){arm->errors, arm->requests},
                      (struct sample){baseline->errors, baseline->requests});

    if (verdict != FLAG_VERDICT_FINE)
        buf_printf(why, "%llu of %llu requests failed, against %llu of %llu",
                   (unsigned long long)arm->errors, (unsigned long long)arm->requests,
                   (unsigned long long)baseline->errors, (unsigned long long)baseline->requests);
    return verdict;
}

static enum flag_verdict compare_slow_rates(const struct histogram *arm,
                                            const struct histogram *baseline)
{
    struct sample slow = {0, arm->count}, others = {0, baseline->count};

    for (uint32_t i = HISTOGRAM_BUCKETS; i-- > 0;) {
        if (10 * (others.events + baseline->bucket[i]) > baseline->count)
            break;
        others.events += baseline->bucket[i];
        slow.events += arm->bucket[i];
    }
    return compare_rates(slow, others);
}

static enum flag_verdict evaluate_latency(const struct histogram *arm,
                                          const struct histogram *baseline, struct buf *why)
{
    static const uint32_t permilles[] = {500, 950};
    enum flag_verdict verdict = compare_slow_rates(arm, baseline);

    for (unsigned i = 0; verdict != FLAG_VERDICT_FINE && i < 2; i++) {
        kith_time took_us = histogram_quantile(arm, permilles[i]);
        kith_time usual_us = histogram_quantile(baseline, permilles[i]);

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

enum flag_verdict flag_guard_compare(const struct flag_tally *arm,
                                     const struct flag_tally *baseline, struct buf *why)
{
    struct buf errors_why = {0}, latency_why = {0};
    enum flag_verdict errors = evaluate_errors(arm, baseline, &errors_why);
    enum flag_verdict latency = evaluate_latency(&arm->latency, &baseline->latency, &latency_why);

    buf_str(why, buf_cstr(latency > errors ? &latency_why : &errors_why));
    buf_deinit(&errors_why);
    buf_deinit(&latency_why);
    return latency > errors ? latency : errors;
}
