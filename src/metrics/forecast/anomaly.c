#include "metrics/forecast/anomaly.h"

#include <math.h>
#include <string.h>

#define WARM_UP_S    (2 * 86400u)
#define NOVELTY_UNIT .02f /* the novelty that scores 1 */
#define HOUR_S       3600u

void anomaly_init(struct anomaly *a, uint32_t step_s)
{
    memset(a, 0, sizeof(*a));
    minutes_init(&a->forecast, step_s, 1);
}

/* Scores the novelty of a value. Like the forecast, it works on square roots. */
static float score_value(struct anomaly *a, uint64_t at_s, float root)
{
    float near, distance = novelty_add(&a->value, (uint32_t)(at_s / HOUR_S), root,
                                       .1f * fmaxf(a->value.max, root), &near);

    a->nearest_value = (double)near * near;
    return log2f(1 + distance / NOVELTY_UNIT);
}

/* Scores the novelty of the mean of the recent forecast errors. */
static float score_residuals(struct anomaly *a, uint64_t at_s)
{
    float sum = 0, near;

    a->residuals[a->residuals_n++ % ANOMALY_RESIDUALS] = a->forecast.residual;
    for (unsigned i = 0; i < ANOMALY_RESIDUALS; i++)
        sum += a->residuals[i];
    if (a->residuals_n <= ANOMALY_RESIDUALS)
        return 0;
    return .7f * log2f(1 + novelty_add(&a->residual, (uint32_t)(at_s / HOUR_S),
                                       sum / ANOMALY_RESIDUALS, .05f * a->value.max, &near) /
                               NOVELTY_UNIT);
}

static bool try_raise_alarm(struct anomaly *a, uint64_t at_s)
{
    if (a->score < ANOMALY_ALARM || at_s < a->begin_s + WARM_UP_S)
        return false;
    if (a->alarm_s && at_s >= a->alarm_s &&
        at_s - a->alarm_s < (uint64_t)ANOMALY_COOLDOWN * a->forecast.step_s &&
        a->score <= a->alarm_score)
        return false;
    a->alarm_s = at_s;
    a->alarm_score = a->score;
    return true;
}

void anomaly_preload(struct anomaly *a, uint64_t at_s, double value)
{
    if (!a->begin_s)
        a->begin_s = at_s;
    score_value(a, at_s, value > 0 ? (float)sqrt(value) : 0);
}

bool anomaly_add(struct anomaly *a, uint64_t at_s, double value)
{
    float root = value > 0 ? (float)sqrt(value) : 0;

    if (!a->begin_s || at_s < a->begin_s)
        a->begin_s = at_s;
    a->expected = a->forecast.predicted;
    minutes_add(&a->forecast, at_s, value);
    float single = score_value(a, at_s, root), hour = score_residuals(a, at_s);

    a->score = single + hour;
    a->sustained = hour > single;
    return try_raise_alarm(a, at_s);
}
