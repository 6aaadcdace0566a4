#include "metrics/forecast/prospect.h"

#include "lib/base/mem.h"
#include "metrics/forecast/minutes.h"
#include "metrics/store/packed_value.h"
#include "metrics/store/window.h"

#include <math.h>

#define MINUTE_S 60u
#define HOUR_S   3600u
#define DAY_S    86400u

#define DAY_MINUTES  1440u
#define PAST_MINUTES (2 * DAY_MINUTES - 2) /* the retention of 1-minute values */
#define USUAL_STEP_S 300u
/* The retained 5-minute values before that, which seed the daily and weekly profiles. */
#define USUAL_STEPS  (6 * DAY_S / USUAL_STEP_S - 2)
#define LATE_MINUTES 10 /* an older last value gives no forecast */
#define LEAST_JUDGED 60 /* samples needed to report accuracy */
#define LONG_GAP     24 /* hours; a gap this long cannot be filled from the previous day */

const uint32_t prospect_ahead_s[PROSPECT_MINUTES] = {1 * MINUTE_S, 5 * MINUTE_S, 15 * MINUTE_S};

/* Rounds and clamps. The history's largest value is far below UINT64_MAX. */
static uint64_t whole(double value)
{
    return !(value > 0) ? 0 : value < 1e18 ? (uint64_t)(value + .5) : (uint64_t)1e18;
}

static uint32_t thousandths(double part, double of)
{
    double share = of > 0 ? 1000 * part / of : -1;

    return !(share >= 0) ? PROSPECT_UNKNOWN : share < 1e6 ? (uint32_t)(share + .5) : 1000000;
}

/* Reads about `steps` values per column, ending at `to_s`. The caller frees *ret. */
static struct window read_back(const struct history *h, const uint32_t *columns, size_t n,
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

struct judged { /* of the 1-minute forecast, over the last day */
    double off, naive;
    uint32_t n, covered, values;
};

static void judge(struct judged *j, const uint64_t *values, uint32_t i, const struct minutes *m)
{
    double value = (double)values[i];

    if (i < DAY_MINUTES)
        return;
    j->values++;
    j->covered += value <= m->high;
    if (values[i - DAY_MINUTES] == METRIC_NONE)
        return;
    j->off += fabs(value - m->next);
    j->naive += fabs(value - (double)values[i - DAY_MINUTES]);
    j->n++;
}

/* Replays the history. Each value is scored before the model learns from it. */
static void go_through(struct minutes *m, const struct window *usual, const uint64_t *usual_values,
                       const struct window *w, const uint64_t *values, struct judged *j)
{
    for (uint32_t i = 0; i < usual->steps; i++) {
        if (usual_values[i] != METRIC_NONE &&
            usual->from_s + (uint64_t)i * usual->step_s < w->from_s)
            minutes_recall(m, usual->from_s + (uint64_t)i * usual->step_s, (double)usual_values[i]);
    }
    for (uint32_t i = 0; i < w->steps; i++) {
        if (values[i] == METRIC_NONE)
            continue;
        uint64_t at_s = w->from_s + (uint64_t)i * w->step_s;

        if (j && m->step + 1 == at_s / MINUTE_S)
            judge(j, values, i, m);
        minutes_add(m, at_s, (double)values[i]);
    }
}

static void read_minutes(const struct window *usual, const uint64_t *usual_values,
                         const struct window *w, const uint64_t *values, struct prospect *ret)
{
    struct minutes *m = mem_alloc(sizeof(*m));
    struct judged j = {0};

    for (unsigned i = 0; i < PROSPECT_MINUTES; i++) {
        minutes_init(m, MINUTE_S, prospect_ahead_s[i] / MINUTE_S);
        go_through(m, usual, usual_values, w, values, i == 0 ? &j : NULL);
        if (m->step + LATE_MINUTES < (w->from_s + (uint64_t)w->steps * w->step_s) / MINUTE_S)
            break;
        ret->minutes[i] = whole(m->next);
        ret->high[i] = whole(m->high);
        ret->minutes_n++;
    }
    if (j.n >= LEAST_JUDGED)
        ret->error = thousandths(j.off, j.naive);
    if (j.values >= LEAST_JUDGED)
        ret->covered = thousandths(j.covered, j.values);
    mem_free(m);
}

/* ---- hours ---- */

/* Copies the values after the last long gap. Shorter gaps are filled from the previous day, or else from the
 * previous hour. */
static size_t without_gaps(const uint64_t *values, size_t n, double *ret)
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

static void judge_hours(const double *means, size_t n, struct prospect *ret)
{
    double next[HOURS_AHEAD], off = 0, naive = 0;

    if (n < HOURS_AHEAD + HOURS_LEAST || !hours_forecast(means, n - HOURS_AHEAD, next))
        return;
    for (size_t i = 0; i < HOURS_AHEAD; i++) {
        double value = means[n - HOURS_AHEAD + i];

        off += fabs(value - next[i]);
        naive += fabs(value - means[n - HOURS_AHEAD - 24 + i % 24]);
    }
    ret->hours_error = thousandths(off, naive);
}

static void read_hours(const struct window *w, const uint64_t *values, struct prospect *ret)
{
    double *means = mem_alloc(w->steps * sizeof(*means) + 1), next[HOURS_AHEAD];
    size_t n = without_gaps(values, w->steps, means);

    if (hours_forecast(means, n, next)) {
        for (size_t i = 0; i < HOURS_AHEAD; i++)
            ret->hours[i] = whole(next[i]);
        ret->hours_n = HOURS_AHEAD;
        ret->hours_from_s = w->from_s + (uint64_t)w->steps * w->step_s;
        judge_hours(means, n, ret);
    }
    mem_free(means);
}

void prospect_read(const struct history *h, const uint32_t *columns, size_t n, uint64_t now_s,
                   struct prospect *ret)
{
    uint64_t to_s = now_s / MINUTE_S * MINUTE_S, hours_to_s = now_s / HOUR_S * HOUR_S, *values,
             *usual_values, *hour_values;
    struct window w = read_back(h, columns, n, to_s, MINUTE_S, PAST_MINUTES, now_s, &values);
    struct window usual =
        read_back(h, columns, n, w.from_s, USUAL_STEP_S, USUAL_STEPS, now_s, &usual_values);
    struct window hours =
        read_back(h, columns, n, hours_to_s, HOUR_S, HOURS_MOST, now_s, &hour_values);

    for (size_t i = 0; i < n; i++) {
        ret[i] = (struct prospect){.error = PROSPECT_UNKNOWN,
                                   .covered = PROSPECT_UNKNOWN,
                                   .hours_error = PROSPECT_UNKNOWN};
        read_minutes(&usual, usual_values + i * usual.steps, &w, values + i * w.steps, &ret[i]);
        read_hours(&hours, hour_values + i * hours.steps, &ret[i]);
    }
    mem_free(values);
    mem_free(usual_values);
    mem_free(hour_values);
}
