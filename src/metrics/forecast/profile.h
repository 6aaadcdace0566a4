#ifndef KITH_FORECAST_PROFILE_H
#define KITH_FORECAST_PROFILE_H
/*
 * A metric's usual level at each time of a day or week (UTC): the means of equal intervals, linearly interpolated
 * between their midpoints.
 */
#include <stdint.h>

#define PROFILE_INTERVALS_MAX 168

struct profile {
    uint32_t period_s;
    uint16_t intervals;
    uint16_t current;   /* the interval being accumulated */
    uint32_t current_n; /* number of values accumulated */
    float current_sum;  /* their sum */
    uint8_t warmup;     /* an interval uses the arithmetic mean for its first `warmup` periods */
    float weight;       /* EWMA weight of each later period */
    /* periods seen per interval, capped at 15; 4 bits each */
    uint8_t seen[PROFILE_INTERVALS_MAX / 2];
    float mean[PROFILE_INTERVALS_MAX];
};

void profile_init(struct profile *p, uint32_t period_s, unsigned intervals, unsigned warmup,
                  float weight);

/* `at_s` is Unix time, and should not decrease. */
void profile_add(struct profile *p, uint64_t at_s, float value);

/* Returns false if there is no data for this time of the day or week yet. */
bool profile_read(const struct profile *p, uint64_t at_s, float *ret);

#endif
