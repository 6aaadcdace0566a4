#include "metrics/forecast/series_forecast.h"

#include "lib/base/mem.h"
#include "metrics/forecast/minutes.h"
#include "metrics/store/packed_value.h"
#include "metrics/store/window.h"

#include <math.h>

#define MINUTE_S 60u
#define HOUR_S   3600u
#define DAY_S    86400u

#define DAY_MINUTES    1440u
#define PAST_MINUTES   (2 * DAY_MINUTES - 2) /* the retention of 1-minute values */
#define PROFILE_STEP_S 300u
/* The retained 5-minute values before that, which seed the daily and weekly profiles. */
#define PROFILE_STEPS (6 * DAY_S / PROFILE_STEP_S - 2)
#define STALE_MINUTES 10 /* an older last value gives no forecast */
#define SCORED_MIN    60 /* samples needed to report accuracy */
#define LONG_GAP      24 /* hours; a gap this long cannot be filled from the previous day */

const uint32_t series_forecast_ahead_s[SERIES_FORECAST_HORIZONS] = {1 * MINUTE_S, 5 * MINUTE_S,
                                                                    15 * MINUTE_S};

/* Rounds and clamps. The history's largest value is far below UINT64_MAX. */
static uint64_t round_value(double value)
{
    return !(value > 0) ? 0 : value < 1e18 ? (uint64_t)(value + .5) : (uint64_t)1e18;
}

static uint32_t ratio_permille(double part, double total)
{
    double share = total > 0 ? 1000 * part / total : -1;

    return !(share >= 0) ? SERIES_FORECAST_UNKNOWN : share < 1e6 ? (uint32_t)(share + .5) : 1000000;
}

/* Reads about `steps` values per column, ending at `to_s`. The caller frees *ret. */
static struct window read_history(const struct history *h, const uint32_t *columns, size_t n,
                                  uint64_t to_s, uint32_t step_s, uint32_t steps, uint64_t now_s,
                                  uint64_t **ret)
{
    uint64_t span_s = (uint64_t)steps * step_s;
    struct window w =
        window_fit(h, to_s > span_s ? to_s - span_s : 0, to_s, step_s, steps + 1, now_s);

    *ret = mem_alloc(n * w.steps * sizeof(**ret) + 1);
    window_read(h, &w, columns, n, *ret);
    return w;
}

/* ---- minutes ---- */

struct accuracy { /* of the 1-minute forecast, over the last day */
    double error, naive;
    uint32_t n, covered, values;
};

static void score_minute(struct accuracy *acc, const uint64_t *values, uint32_t i,
                         const struct minutes *m)
{
    double value = (double)values[i];

    if (i < DAY_MINUTES)
        return;
    acc->values++;
    acc->covered += value <= m->p90;
    if (values[i - DAY_MINUTES] == METRIC_NONE)
        return;
    acc->error += fabs(value - m->predicted);
    acc->naive += fabs(value - (double)values[i - DAY_MINUTES]);
    acc->n++;
}

/* Replays the history. Each value is scored before the model learns from it. */
static void replay_history(struct minutes *m, const struct window *older,
                           const uint64_t *older_values, const struct window *w,
                           const uint64_t *values, struct accuracy *acc)
{
    for (uint32_t i = 0; i < older->steps; i++) {
        if (older_values[i] != METRIC_NONE &&
            older->from_s + (uint64_t)i * older->step_s < w->from_s)
            minutes_preload(m, older->from_s + (uint64_t)i * older->step_s,
                            (double)older_values[i]);
    }
    for (uint32_t i = 0; i < w->steps; i++) {
        if (values[i] == METRIC_NONE)
            continue;
        uint64_t at_s = w->from_s + (uint64_t)i * w->step_s;

        if (acc && m->step + 1 == at_s / MINUTE_S)
            score_minute(acc, values, i, m);
        minutes_add(m, at_s, (double)values[i]);
    }
}

static void forecast_minutes(const struct window *older, const uint64_t *older_values,
                             const struct window *w, const uint64_t *values,
                             struct series_forecast *ret)
{
    struct minutes *m = mem_alloc(sizeof(*m));
    struct accuracy acc = {0};

    for (unsigned i = 0; i < SERIES_FORECAST_HORIZONS; i++) {
        minutes_init(m, MINUTE_S, series_forecast_ahead_s[i] / MINUTE_S);
        replay_history(m, older, older_values, w, values, i == 0 ? &acc : NULL);
        if (m->step + STALE_MINUTES < (w->from_s + (uint64_t)w->steps * w->step_s) / MINUTE_S)
            break;
        ret->minutes[i] = round_value(m->predicted);
        ret->high[i] = round_value(m->p90);
        ret->minutes_n++;
    }
    if (acc.n >= SCORED_MIN)
        ret->error = ratio_permille(acc.error, acc.naive);
    if (acc.values >= SCORED_MIN)
        ret->covered = ratio_permille(acc.covered, acc.values);
    mem_free(m);
}

/* ---- hours ---- */

/* Copies the values after the last long gap. Shorter gaps are filled from the previous day, or else from the
 * previous hour. */
static size_t fill_gaps(const uint64_t *values, size_t n, double *ret)
{
    size_t missing = LONG_GAP, known = 0;

    for (size_t i = 0; i < n; i++) {
        missing = values[i] == METRIC_NONE ? missing + 1 : 0;
        if (missing >= LONG_GAP)
            known = 0;
        else if (values[i] != METRIC_NONE)
            ret[known++] = (double)values[i];
        else if (known > 0) {
            ret[known] = known >= 24 ? ret[known - 24] : ret[known - 1];
            known++;
        }
    }
    return known;
}

static void score_hours(const double *means, size_t n, struct series_forecast *ret)
{
    double next[HOURS_AHEAD], error = 0, naive = 0;

    if (n < HOURS_AHEAD + HOURS_INPUT_MIN || !hours_forecast(means, n - HOURS_AHEAD, next))
        return;
    for (size_t i = 0; i < HOURS_AHEAD; i++) {
        double value = means[n - HOURS_AHEAD + i];

        error += fabs(value - next[i]);
        naive += fabs(value - means[n - HOURS_AHEAD - 24 + i % 24]);
    }
    ret->hours_error = ratio_permille(error, naive);
}

static void forecast_hours(const struct window *w, const uint64_t *values,
                           struct series_forecast *ret)
{
    double *means = mem_alloc(w->steps * sizeof(*means) + 1), next[HOURS_AHEAD];
    size_t n = fill_gaps(values, w->steps, means);

    if (hours_forecast(means, n, next)) {
        for (size_t i = 0; i < HOURS_AHEAD; i++)
            ret->hours[i] = round_value(next[i]);
        ret->hours_n = HOURS_AHEAD;
        ret->hours_from_s = w->from_s + (uint64_t)w->steps * w->step_s;
        score_hours(means, n, ret);
    }
    mem_free(means);
}

void series_forecast_read(const struct history *h, const uint32_t *columns, size_t n,
                          uint64_t now_s, struct series_forecast *ret)
{
    uint64_t to_s = now_s / MINUTE_S * MINUTE_S, hours_to_s = now_s / HOUR_S * HOUR_S, *values,
             *older_values, *hour_values;
    struct window w = read_history(h, columns, n, to_s, MINUTE_S, PAST_MINUTES, now_s, &values);
    struct window older =
        read_history(h, columns, n, w.from_s, PROFILE_STEP_S, PROFILE_STEPS, now_s, &older_values);
    struct window hours =
        read_history(h, columns, n, hours_to_s, HOUR_S, HOURS_INPUT_MAX, now_s, &hour_values);

    for (size_t i = 0; i < n; i++) {
        ret[i] = (struct series_forecast){.error = SERIES_FORECAST_UNKNOWN,
                                          .covered = SERIES_FORECAST_UNKNOWN,
                                          .hours_error = SERIES_FORECAST_UNKNOWN};
        forecast_minutes(&older, older_values + i * older.steps, &w, values + i * w.steps, &ret[i]);
        forecast_hours(&hours, hour_values + i * hours.steps, &ret[i]);
    }
    mem_free(values);
    mem_free(older_values);
    mem_free(hour_values);
}
