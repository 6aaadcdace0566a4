#ifndef KITH_BASE_HLC_H
#define KITH_BASE_HLC_H
/*
 * Hybrid logical clock: Kulkarni et al., "Logical Physical Clocks" (2014). A stamp is 48 bits of
 * wall-clock milliseconds and 16 bits of counter in one u64, so stamps compare as integers.
 *
 * Client tools read numbers as doubles, which are exact below 2^53: hlc_index() converts a stamp to that range. To keep
 * the indexes of one clock's stamps distinct, a new stamp's counter never exceeds HLC_COUNT_MAX within a millisecond.
 */
#include "lib/base/time.h"

/* A stamp further ahead of the local wall clock is refused: a working clock does not drift so far unnoticed. */
#define HLC_MAX_AHEAD (30 * KITH_SEC)
#define HLC_COUNT_MAX 2047u

enum { HLC_AHEAD = 1 };

struct hlc {
    uint64_t last;
};

uint64_t hlc_now(struct hlc *h, kith_time wall_us); /* strictly increasing */
uint64_t hlc_after(uint64_t stamp);                 /* the next stamp; its index is larger too */

/* Shifts a stamp back by `by_us`, which preserves the order of stamps. The result is at least 1. */
uint64_t hlc_earlier(uint64_t stamp, kith_time by_us);

/* Merges a received stamp, so that later stamps are larger. Returns 0, or HLC_AHEAD without changing the clock. */
int hlc_observe(struct hlc *h, uint64_t stamp, kith_time wall_us);

/* Maps a stamp to an order-preserving index that is below 2^53 until the year 2109. Older releases made counters
 * above HLC_COUNT_MAX; such stamps of one millisecond have the same index. */
uint64_t hlc_index(uint64_t stamp);

kith_time hlc_wall_us(uint64_t stamp);     /* the wall part, with millisecond precision */
uint64_t hlc_from_wall(kith_time wall_us); /* the smallest stamp of that millisecond */

#endif
