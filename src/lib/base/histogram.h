#ifndef KITH_BASE_HISTOGRAM_H
#define KITH_BASE_HISTOGRAM_H
/*
 * A histogram of durations in fixed memory. It has four buckets per power of two, so a reported value is at most 25 %
 * above the recorded one. Values are clamped to the range from 0 to 2^33 us (over two hours). It uses only integers, so
 * that every peer gets the same results from the same values.
 */
#include "lib/base/time.h"

#define HISTOGRAM_STEPS   4 /* buckets per power of two */
#define HISTOGRAM_BUCKETS (32 * HISTOGRAM_STEPS)

struct histogram { /* valid and empty when zeroed */
    uint64_t count;
    uint32_t bucket[HISTOGRAM_BUCKETS]; /* saturating counters */
};

void histogram_add(struct histogram *h, kith_time value_us); /* a negative value counts as 0 */

/* Returns the upper bound of the bucket that holds the quantile (`permille` 500 is the median), or 0 for an empty
 * histogram. */
kith_time histogram_quantile(const struct histogram *h, uint32_t permille);

#endif
