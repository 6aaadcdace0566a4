#ifndef KITH_FLAGS_FLAG_GUARD_H
#define KITH_FLAGS_FLAG_GUARD_H
/*
 * Detects whether users get worse results with a flag's new value than with the baseline value.
 *
 * The test runs every second, so a test with a fixed significance level would eventually roll back every value. This
 * module uses a likelihood ratio instead, as in Wald's sequential test. If both values are equally good, the new
 * value's fraction of the errors equals its fraction of the requests. The evidence is how much likelier the observed
 * errors are if the new value has 2, or 16, times the error rate. By Ville's inequality, each ratio reaches 2^11 by
 * chance with a probability of at most 1/2048, however often it is checked. That assumes that requests fail
 * independently.
 *
 * core/mesh/canary_analysis.h is not used here because it waits for 5 % more errors, and so never detects a rise from 1
 * % to 2 %.
 *
 * Latency is evaluated in the same way, with requests above the baseline's p90 as errors. It counts only if the median
 * or p95 is also higher by 50 % plus FLAG_GUARD_SLOWER_US.
 */
#include "core/flags/flag_tally.h"
#include "lib/base/buf.h"

/* Thresholds for FLAG_VERDICT_WORSE and FLAG_VERDICT_DOUBTFUL, as log2 of the likelihood ratio. */
#define FLAG_GUARD_SURE_BITS  11
#define FLAG_GUARD_DOUBT_BITS 3
#define FLAG_GUARD_EVENTS     10u /* min errors for a rollback; fewer may be one user's retries */
#define FLAG_GUARD_SLOWER_US  1000

enum flag_verdict {
    FLAG_VERDICT_FINE,
    FLAG_VERDICT_DOUBTFUL, /* appears worse, but is not yet significant */
    FLAG_VERDICT_WORSE
};

/* Compares `arm`, the results for the value under test, with `baseline`. Unless the verdict is FLAG_VERDICT_FINE,
 * appends the measurements to *why. */
enum flag_verdict flag_guard_compare(const struct flag_tally *arm,
                                     const struct flag_tally *baseline, struct buf *why);

#endif
