#ifndef KITH_FORECAST_ANOMALY_H
#define KITH_FORECAST_ANOMALY_H
/*
 * Anomaly detection for a metric, on 5-minute means. An anomaly is a value unlike any of the last four weeks, or an
 * hour that was further above or below the forecast than any in that time.
 *
 * All metrics have the same threshold. After an alarm, further alarms are suppressed for ANOMALY_COOLDOWN steps, unless
 * the anomaly gets worse. There are no alarms in the first two days, when every value is new.
 */
#include "metrics/forecast/minutes.h"
#include "metrics/forecast/novelty.h"

#define ANOMALY_STEP_S    300u
#define ANOMALY_COOLDOWN  100u /* steps */
#define ANOMALY_RESIDUALS 12u  /* number of forecast errors that are averaged */

struct anomaly {
    struct minutes forecast;
    struct novelty value, residual;
    float residuals[ANOMALY_RESIDUALS];
    uint32_t residuals_n;
    uint64_t begin_s, alarm_s; /* times of the first value and of the last alarm; 0 if none */
    float alarm_score;         /* score of the last alarm */
    /* Results of anomaly_add(): */
    float score;          /* anomalous at ANOMALY_ALARM or above */
    double expected;      /* the forecast for this value */
    double nearest_value; /* the nearest value seen before */
    /* The last hour as a whole is more anomalous than the single value. */
    bool sustained;
};

#define ANOMALY_ALARM 1.2f

void anomaly_init(struct anomaly *a, uint32_t step_s);

/* Adds the mean of the step that starts at `at_s`. Returns true for an alarm. */
bool anomaly_add(struct anomaly *a, uint64_t at_s, double value);

/* Adds a past value without evaluating it. Call in time order, before the first anomaly_add(). */
void anomaly_preload(struct anomaly *a, uint64_t at_s, double value);

#endif
