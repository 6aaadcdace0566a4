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

/* A stamp this far ahead of its own clock is refused: no honest clock drifts so far unnoticed. */
#define HLC_MAX_AHEAD (30 * KITH_SEC)
#define HLC_COUNT_MAX 2047u

enum { HLC_AHEAD = 1 };

struct hlc {
    uint64_t last;
};

uint64_t hlc_now(struct hlc *h, kith_time wall_us); /* strictly larger than every one before */
uint64_t hlc_after(uint64_t stamp);                 /* the next one: its index is larger, too */

/* The same of a clock that is slower by this: the order of stamps stays. Never 0. */
uint64_t hlc_earlier(uint64_t stamp, kith_time by_us);

/* 0: taken in, later stamps are larger. HLC_AHEAD: refused, the clock is untouched. */
int hlc_observe(struct hlc *h, uint64_t stamp, kith_time wall_us);

/* In the same order, and below 2^53 until the year 2109. Stamps of one millisecond that count beyond HLC_COUNT_MAX, as
 * older releases made them, have one index. */
uint64_t hlc_index(uint64_t stamp);

kith_time hlc_wall_us(uint64_t stamp);     /* the wall part, microseconds, to the millisecond */
uint64_t hlc_from_wall(kith_time wall_us); /* the smallest stamp of that millisecond */

#endif
