#ifndef KITH_SHELL_DISK_TREND_H
#define KITH_SHELL_DISK_TREND_H
/*
 * Estimates when the disk will be full: a least-squares line through the free space of the last day, extrapolated from
 * the current free space. It is computed every DISK_TREND_EVERY_S.
 */
#include "metrics/store/history.h"

#define DISK_TREND_EVERY_S    300u
#define DISK_TREND_SPAN_S     (24u * 3600)
#define DISK_TREND_MIN_VALUES 6u                   /* values needed for a trend */
#define DISK_TREND_STEP_S     1200u                /* interval between values */
#define DISK_TREND_MAX_S      (366ull * 24 * 3600) /* caps the result; also means "never" */

struct disk_trend { /* caches the last result; start zeroed */
    uint64_t computed_s, time_to_full_us;
};

/* Returns the time until the disk is full in microseconds, or METRIC_NONE if there are too few values. */
uint64_t disk_trend_time_to_full(struct disk_trend *t, const struct history *h, uint64_t now_s);

#endif
