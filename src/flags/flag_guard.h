#ifndef KITH_FLAGS_FLAG_GUARD_H
#define KITH_FLAGS_FLAG_GUARD_H
/*
 * Whether users do worse with one value of a flag than with the one beside it.
 *
 * It is asked every second, so a test with a fixed level would sooner or later withdraw every value. This one is a
 * likelihood ratio, as in Wald's sequential test: if both values are as good, an error falls on the new one as often as
 * a request does. The evidence is how much likelier the errors are if the new value has 2, or 16, times as many. By
 * Ville's inequality chance takes either ratio to 2^11 in less than one of 2,048 trials, however often it is looked at.
 * That holds for requests that fail independently of each other.
 *
 * mesh/canary_analysis.h is not used here because it waits for 5 % more errors, and so never sees 1 % become 2 %.
 *
 * Latency is judged in the same way, with requests above the other value's 90th percentile as errors. It counts only
 * if the median or the 95th percentile is also half as much again and FLAG_GUARD_SLOWER_US more.
 */
#include "base/buf.h"
#include "flags/flag_tally.h"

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
