#ifndef KITH_FORECAST_MINUTES_H
#define KITH_FORECAST_MINUTES_H
/*
 * Forecasts a metric for the next minutes, learning online. It is a linear model of the metric's deviation from its own
 * means, and from its usual level at this time of the day and week. It works on square roots, since the spread of a
 * count grows with its square root. An untrained model predicts no change.
 *
 * Values have wall-clock times. A gap, a restart or a clock step does not corrupt the model: a forecast is compared
 * only with the value for exactly the time that it predicted.
 */
#include "metrics/forecast/profile.h"
#include "metrics/forecast/ridge.h"
#include <stddef.h>

#define MINUTES_FEATURES  9
#define MINUTES_AHEAD_MAX 15 /* steps */

struct minutes_prediction { /* kept until the predicted step arrives */
    uint32_t step;          /* low 32 bits of the step in which it was made; 0 if unused */
    float x[MINUTES_FEATURES], root, scale, predicted;
};

struct minutes {
    uint32_t step_s, ahead; /* step length; forecast horizon in steps */
    uint64_t step;          /* step of the last value; 0 if there was none */
    uint32_t values_n;
    /* Square roots: the last value, and EWMAs over about 3, 8 and 30 steps. */
    float root, fast, medium, slow;
    float scale; /* mean absolute difference between consecutive roots */
    /* Mean absolute forecast error, and the multiple of it that gives the p90. */
    float error, p90_factor;
    struct profile day, week;
    /* The normal equations of the ridge regression (ridge.h). */
    double xtx[RIDGE_CELLS(MINUTES_FEATURES)], xty[MINUTES_FEATURES];
    struct minutes_prediction pending[MINUTES_AHEAD_MAX + 1];
    /* Results of minutes_add(): */
    double predicted, p90; /* the forecast `ahead` steps from now, and its p90 */
    float residual; /* the last value's root minus its forecast; 0 if there was no forecast */
};

/* Values arrive every `step_s`. The horizon `ahead` is 1 to MINUTES_AHEAD_MAX steps. */
void minutes_init(struct minutes *m, uint32_t step_s, uint32_t ahead);

/* Adds the value of the step that contains `at_s` (Unix time). A repeated or earlier step means that the clock was
 * set back: the averages and pending forecasts are reset, but the learned model is kept. */
void minutes_add(struct minutes *m, uint64_t at_s, double value);

/* Adds a past value only to the daily and weekly profiles. Call in time order, before the first minutes_add(). */
void minutes_preload(struct minutes *m, uint64_t at_s, double value);

#endif
