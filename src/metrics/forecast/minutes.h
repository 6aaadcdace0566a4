#ifndef KITH_FORESIGHT_MINUTES_H
#define KITH_FORESIGHT_MINUTES_H
/*
 * What a figure will be in the next minutes, learnt value by value: a linear model of how it differs from its own means
 * and from what is usual at this time of the day and week, in square roots, since what is counted spreads with its
 * square root. It knows nothing at first and says that all stays as it is.
 *
 * Values have their time by the wall clock. A gap, a restart or a clock that was set teaches nothing wrong: a forecast
 * is compared with the value of the very time that it was for, and with no other.
 */
#include "metrics/forecast/profile.h"
#include "metrics/forecast/ridge.h"
#include <stddef.h>

#define MINUTES_FEATURES  9
#define MINUTES_AHEAD_MAX 15 /* steps */

struct minutes_guess { /* until its time has come */
    uint32_t step;     /* that it was made in, its lower half; 0: none */
    float x[MINUTES_FEATURES], root, scale, guess;
};

struct minutes {
    uint32_t step_s, ahead; /* steps */
    uint64_t step;          /* of the last value; 0: there was none */
    uint32_t values;
    float root, quick, middle, slow; /* the last value, and means over about 3, 8 and 30 */
    float scale;                     /* how much a value usually differs from the one before */
    float error, reach; /* of guesses: mean size, and how many of these 9 of 10 values stay below */
    struct profile day, week;
    double a[RIDGE_CELLS(MINUTES_FEATURES)], c[MINUTES_FEATURES];
    struct minutes_guess past[MINUTES_AHEAD_MAX + 1];
    /* After minutes_add(): */
    double next, high; /* the value `ahead` steps on; 9 of 10 are not above `high` */
    float
        miss; /* how far this value's root was above what had been expected; 0: nothing had been */
};

/* Of values every step_s, the one `ahead` steps after the last: up to MINUTES_AHEAD_MAX. */
void minutes_init(struct minutes *m, uint32_t step_s, uint32_t ahead);

/* The value of the step that this time (since 1970) lies in. One of the same step as before, or of an earlier one, is
 * of a clock that was set back: then all begins anew but what was learnt. */
void minutes_add(struct minutes *m, uint64_t at_s, double value);

/* Only what is usual: of a time before that of the first minutes_add(), in order. */
void minutes_recall(struct minutes *m, uint64_t at_s, double value);

#endif
