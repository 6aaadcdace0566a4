#ifndef KITH_FORECAST_NOVELTY_H
#define KITH_FORECAST_NOVELTY_H
/*
 * Measures how novel a value is: its distance from the nearest value of the last four weeks. It stores no values, only
 * when each bucket of their range was last hit. The range doubles when a value falls outside it.
 */
#include <stdint.h>

#define NOVELTY_BUCKETS 512
#define NOVELTY_HOURS   (28 * 24)
#define NOVELTY_SPAN    3 /* time resolution, in hours */

struct novelty { /* zero-initialize before use */
    bool started;
    float low, width;             /* start of the range; width of a bucket */
    float min, max;               /* over all values */
    uint32_t span;                /* time of the last value, in spans */
    uint8_t ttl[NOVELTY_BUCKETS]; /* per bucket: remaining spans in which it counts as hit */
};

/* Adds a value at `hour` (since 1970). Returns the distance to the nearest recent value, from 0 to 1, relative to
 * the range of all values or to `range` if that is larger. Sets *ret_near to that value, or to `value` if there is
 * none. */
float novelty_add(struct novelty *n, uint32_t hour, float value, float range, float *ret_near);

#endif
