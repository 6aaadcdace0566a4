#ifndef KITH_BASE_HISTOGRAM_H
#define KITH_BASE_HISTOGRAM_H
/*
 * A histogram of durations in fixed memory. It has four buckets per doubling, so a reported value is at most a fifth
 * above the recorded one. The range is 1 us to an hour, and values outside it are clamped. It uses only integers, so
 * that every peer gets the same results from the same values.
 */
#include "lib/base/time.h"

#define HISTOGRAM_STEPS   4 /* buckets in a doubling */
#define HISTOGRAM_BUCKETS (32 * HISTOGRAM_STEPS)

struct histogram { /* a zeroed one is valid and empty */
    uint64_t count;
    uint32_t bucket[HISTOGRAM_BUCKETS]; /* full ones stay full */
};

void histogram_add(struct histogram *h, kith_time value_us); /* negative: as 0 */

/* The value that `permille` of 1000 do not exceed (500 is the median), as its bucket's upper bound; 0 when
 * nothing was added. */
kith_time histogram_quantile(const struct histogram *h, uint32_t permille);

#endif
