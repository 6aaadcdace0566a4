#ifndef KITH_SHELL_TREND_H
#define KITH_SHELL_TREND_H
/*
 * Estimates from the history when a disk or an instance's memory will be full, by a least-squares line.
 *
 * For the disk, the line goes through the free space of the last day, and is extrapolated from the current free space.
 *
 * Memory also grows for harmless reasons, and a leak can take minutes or weeks. So it is examined in windows from two
 * minutes to three weeks, each twice as long as the previous one. A window shows a leak if all of this holds:
 *
 *   - The troughs have risen throughout. Those of a garbage-collected heap stay level, and a single step is no trend.
 *   - The rise is not slowing down, as that of a warming cache does.
 *   - The usage is higher than it was before the window, so this is not one tooth of a slower saw.
 *   - The peaks have reached 90 % of the limit, and at that rate reach the limit within the window's length. A cache
 *     can fill at a constant rate until the moment it is full, so an earlier warning would be a guess.
 */
#include "metrics/store/history.h"

#define TREND_MAX_S          (366ull * 24 * 3600) /* caps the results; also means "never" */
#define MEMORY_TREND_WINDOWS 15

struct disk_trend { /* caches the last result; start zeroed */
    uint64_t computed_s, time_to_full_us;
};

/* Returns the time until the disk is full in microseconds, or METRIC_NONE if there are too few values. */
uint64_t trend_disk_time_to_full(struct disk_trend *t, const struct history *h, uint64_t now_s);

struct memory_window {
    uint64_t computed_s;
    double bytes_per_s; /* 0 unless the growth is steady */
    uint64_t recent_peak_bytes, earlier_peak_bytes;
};

struct memory_trend { /* of one process; start zeroed */
    struct memory_window windows[MEMORY_TREND_WINDOWS];
    bool leaking; /* the last result */
};

struct memory_reading {
    struct bytes series; /* the history of `used_bytes` */
    uint64_t used_bytes, limit_bytes;
    uint64_t age_s; /* of the process; older values are ignored */
};

/* Returns the time until the limit is reached in microseconds, or TREND_MAX_S seconds if no window shows a leak. */
uint64_t trend_memory_time_to_full(struct memory_trend *t, const struct history *h,
                                   const struct memory_reading *m, uint64_t now_s);

#endif
