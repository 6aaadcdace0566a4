#include "metrics/forecast/capacity.h"

#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define HEADROOM          1.15 /* factor on the measured usage */
#define DAY               24u
#define WEEK              (7 * DAY)
#define Z_80              1.28 /* standard deviations that bound an 80 % interval */
#define PATTERN_HOURS_MIN (2 * WEEK)

/* ---- CPU and memory ---- */

static int compare_doubles(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return x < y ? -1 : x > y;
}

/* Returns the values without gaps. The caller frees the array. */
static double *copy_measured(const uint64_t *values, size_t n, size_t *ret_n)
{
    double *ret = mem_alloc((n + 1) * sizeof(*ret));

    *ret_n = 0;
    for (size_t i = 0; i < n; i++) {
        if (values[i] != METRIC_NONE)
            ret[(*ret_n)++] = (double)values[i];
    }
    return ret;
}

static uint64_t quantile_with_headroom(const uint64_t *values, size_t n, double quantile)
{
    size_t known;
    double *sorted = copy_measured(values, n, &known);
    uint64_t ret = METRIC_NONE;

    if (known >= CAPACITY_VALUES_MIN) {
        qsort(sorted, known, sizeof(*sorted), compare_doubles);
        ret = (uint64_t)(HEADROOM * sorted[(size_t)(quantile * (double)(known - 1))] + .5);
    }
    mem_free(sorted);
    return ret;
}

uint64_t capacity_estimate_cpu(const uint64_t *used, size_t n)
{
    return quantile_with_headroom(used, n, .95);
}

uint64_t capacity_estimate_memory(const uint64_t *used, size_t n)
{
    return quantile_with_headroom(used, n, 1);
}

/* ---- disks ---- */

struct growth { /* per day */
    double mean, deviation;
    double days;
};

/* Consecutive days are correlated, so the deviation is widened by the lag-1 autocorrelation. */
static struct growth estimate_growth(const double *free_bytes, size_t n)
{
    struct growth g = {.days = (double)(n - 1)};
    double squares = 0, products = 0, before = 0;

    g.mean = (free_bytes[0] - free_bytes[n - 1]) / g.days;
    for (size_t i = 1; i < n; i++) {
        double delta = free_bytes[i - 1] - free_bytes[i] - g.mean;

        squares += delta * delta;
        products += delta * before;
        before = delta;
    }
    double correlation = squares > 0 ? products / squares : 0;

    correlation = fmin(.8, fmax(0, correlation));
    g.deviation = sqrt(squares / g.days) * sqrt((1 + correlation) / (1 - correlation));
    return g;
}

/* Finds by bisection the day on which `left` bytes are used up, for growth `sigmas` standard deviations from the
 * mean. */
static uint32_t days_until_used(const struct growth *g, double left, double sigmas)
{
    double low = 0, high = CAPACITY_DAYS_MAX;

    for (int i = 0; i < 40; i++) {
        double day = (low + high) / 2;

        if (g->mean * day + sigmas * g->deviation * sqrt(day + day * day / g->days) < left)
            low = day;
        else
            high = day;
    }
    return (uint32_t)(high + .5);
}

bool capacity_forecast_full(const uint64_t *free_bytes, size_t days, struct capacity_full *ret)
{
    size_t n;
    double *known = copy_measured(free_bytes, days, &n);
    bool enough = n > CAPACITY_DAYS_MIN;

    if (enough) {
        struct growth g = estimate_growth(known, n);

        *ret = (struct capacity_full){days_until_used(&g, known[n - 1], Z_80),
                                      days_until_used(&g, known[n - 1], 0),
                                      days_until_used(&g, known[n - 1], -Z_80)};
    }
    mem_free(known);
    return enough;
}

/* ---- usage patterns ---- */

static double mean_of(const double *y, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += y[i];
    return sum / (double)n;
}

/* Returns the autocorrelation at `lag`: 0 for none, 1 for an exact repetition. */
static double autocorrelation_at(const double *y, size_t n, size_t lag)
{
    double mean = mean_of(y, n), squares = 1e-9, products = 0;

    for (size_t i = 0; i < n; i++)
        squares += (y[i] - mean) * (y[i] - mean);
    for (size_t i = lag; i < n; i++)
        products += (y[i] - mean) * (y[i - lag] - mean);
    return products / (double)(n - lag) / (squares / (double)n);
}

/* Detects a trend, up or down, in the daily means. Kendall's tau must be at least 0.5 in size, and the Theil-Sen
 * slope must amount to 20 % of the mean over the period. */
static bool has_trend(const double *y, size_t n, double *ret_slope)
{
    size_t days = n / DAY, pairs = 0;
    double *slopes = mem_alloc(days * days * sizeof(*slopes)), concordance = 0;

    for (size_t i = 0; i < days; i++) {
        for (size_t k = i + 1; k < days; k++) {
            double rise = mean_of(y + k * DAY, DAY) - mean_of(y + i * DAY, DAY);

            slopes[pairs++] = rise / (double)(k - i);
            concordance += rise > 0 ? 1 : rise < 0 ? -1 : 0;
        }
    }
    qsort(slopes, pairs, sizeof(*slopes), compare_doubles);
    *ret_slope = slopes[pairs / 2] / DAY;
    mem_free(slopes);
    return fabs(concordance) >= .5 * (double)pairs &&
           fabs(*ret_slope * (double)n) >= .2 * fabs(mean_of(y, n));
}

static void clip_outliers(double *y, size_t n, double *sorted)
{
    memcpy(sorted, y, n * sizeof(*y));
    qsort(sorted, n, sizeof(*sorted), compare_doubles);
    for (size_t i = 0; i < n; i++)
        y[i] = fmin(sorted[n * 99 / 100], fmax(sorted[n / 100], y[i]));
}

static enum capacity_kind classify_pattern(double *y, size_t n, double *sorted)
{
    double slope, mean = mean_of(y, n), squares = 0;
    bool growing;

    clip_outliers(y, n, sorted);
    growing = has_trend(y, n, &slope);
    for (size_t i = 0; i < n; i++)
        y[i] -= slope * (double)i;
    double level = mean_of(y, n);

    for (size_t i = 0; i < n; i++)
        squares += (y[i] - level) * (y[i] - level);
    double variation = mean > 0 ? sqrt(squares / (double)n) / mean : 0;
    double week = autocorrelation_at(y, n, WEEK), day = autocorrelation_at(y, n, DAY);

    if (variation < .1 && !growing)
        return CAPACITY_STEADY;
    if (week >= .4 && week >= day + .1)
        return CAPACITY_WEEKLY;
    if (day >= .3 && day > autocorrelation_at(y, n, DAY / 2) + .05)
        return CAPACITY_DAILY;
    if (growing)
        return CAPACITY_GROWING;
    if (variation < .25)
        return CAPACITY_STEADY;
    return sorted[n * 99 / 100] > 3 * sorted[n / 2] || variation >= .5 ? CAPACITY_BURSTY
                                                                       : CAPACITY_IRREGULAR;
}

enum capacity_kind capacity_kind(const uint64_t *hours, size_t n)
{
    size_t known;
    double *y = copy_measured(hours, n, &known), *sorted = mem_alloc((known + 1) * sizeof(*sorted));
    enum capacity_kind ret =
        known < PATTERN_HOURS_MIN ? CAPACITY_UNKNOWN : classify_pattern(y, known, sorted);

    mem_free(y);
    mem_free(sorted);
    return ret;
}

const char *capacity_kind_name(enum capacity_kind kind)
{
    static const char *const names[] = {"new",     "steady", "daily",    "weekly",
                                        "growing", "bursty", "irregular"};

    return names[kind];
}
