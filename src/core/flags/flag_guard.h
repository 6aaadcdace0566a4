#ifndef KITH_FLAGS_FLAG_GUARD_H
#define KITH_FLAGS_FLAG_GUARD_H
/*
 * Detects whether users get worse results with a flag's new value than with the value that it is compared with.
 *
 * The test runs every second, so one with a fixed significance level would eventually withdraw every value. This one
 * uses a likelihood ratio, as in Wald's sequential test. If both values are equally good, the new value's share of
 * errors equals its share of requests. The evidence is how much likelier the observed errors are if the new value has
 * 2, or 16, times as many. By Ville's inequality, either ratio reaches 2^11 by chance in less than one of 2,048 trials,
 * however often it is checked. That assumes that requests fail independently.
 *
 * core/mesh/canary_analysis.h is not used here because it waits for 5 % more errors, and so never sees 1 % become 2 %.
 *
 * Latency is evaluated in the same way, with requests above the other value's 90th percentile as errors. It counts only
 * if the median or the 95th percentile is also higher by 50 % and by FLAG_GUARD_SLOWER_US.
 */
#include "core/flags/flag_tally.h"
#include "lib/base/buf.h"

#define FLAG_GUARD_SURE_BITS  11
#define FLAG_GUARD_DOUBT_BITS 3
#define FLAG_GUARD_EVENTS     10u /* fewer errors withdraw nothing: they may be one user's retries */
#define FLAG_GUARD_SLOWER_US  1000

enum flag_verdict {
    FLAG_VERDICT_FINE,
    FLAG_VERDICT_DOUBTFUL, /* it looks worse, and that may still be chance */
    FLAG_VERDICT_WORSE
};

/* Unless it is fine, the figures are appended to *why. */
enum flag_verdict flag_guard(const struct flag_tally *arm, const struct flag_tally *beside,
                             struct buf *why);

#endif
