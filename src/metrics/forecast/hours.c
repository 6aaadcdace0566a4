#include "metrics/forecast/hours.h"
#include "metrics/forecast/ridge.h"

#include <math.h>
#include <string.h>

#define WEEK 168

struct model {
    size_t lags_n;
    size_t lags[RIDGE_MAX - 1];
    double prior[RIDGE_MAX - 1]; /* the weights that regularization shrinks towards */
    double lambda;
};

static const struct model weekly = {
    .lags_n = 13,
    .lags = {1, 2, 3, 23, 24, 25, 26, 48, 72, 167, 168, 169, 170},
    .prior = {.8, 0, 0, 0, 1, -.8},
    .lambda = 1,
};
static const struct model daily = {
    .lags_n = 8,
    .lags = {1, 2, 3, 23, 24, 25, 26, 48},
    .prior = {.8, 0, 0, 0, 1, -.8},
    .lambda = 3,
};

struct scaled { /* the series standardized to mean 0 and deviation 1, followed by its forecast */
    double z[HOURS_INPUT_MAX + HOURS_AHEAD];
    size_t n;
    bool is_log; /* all values were positive, so logarithms are used and growth is multiplicative */
    double mean, stddev, min, max;
};

typedef double double_pair __attribute__((vector_size(16)));

static double_pair load_pair(const double *at)
{
    double_pair ret;

    memcpy(&ret, at, sizeof(ret));
    return ret;
}

/* Uses four independent sums, which the CPU can add in parallel. */
static double dot_product(const double *a, const double *b, size_t n)
{
    double_pair low = {0}, high = {0};
    size_t i = 0;

    for (; i + 4 <= n; i += 4) {
        low += load_pair(a + i) * load_pair(b + i);
        high += load_pair(a + i + 2) * load_pair(b + i + 2);
    }
    for (; i < n; i++)
        low[0] += a[i] * b[i];
    return low[0] + low[1] + high[0] + high[1];
}

static void standardize_series(struct scaled *s, const double *means, size_t n)
{
    double sum = 0;

    *s = (struct scaled){.n = n, .is_log = true, .min = HUGE_VAL, .max = -HUGE_VAL};
    for (size_t i = 0; i < n; i++)
        s->is_log = s->is_log && means[i] > 0;
    for (size_t i = 0; i < n; i++) {
        s->z[i] = s->is_log ? log(means[i]) : means[i];
        sum += s->z[i];
    }
    s->mean = sum / (double)n;
    for (size_t i = 0; i < n; i++)
        s->z[i] -= s->mean;
    s->stddev = sqrt(dot_product(s->z, s->z, n) / (double)n) + 1e-9;
    double factor = 1 / s->stddev;

    for (size_t i = 0; i < n; i++) {
        s->z[i] *= factor;
        s->min = s->z[i] < s->min ? s->z[i] : s->min; /* fmin() would cost a call per value */
        s->max = s->z[i] > s->max ? s->z[i] : s->max;
    }
}

/* Derives the dot product of two columns from that of the columns with one hour less lag. Only the end terms differ. */
static double shift_dot_product(double before, const double *a, const double *b, size_t rows)
{
    return before + a[0] * b[0] - a[rows] * b[rows];
}

static bool is_consecutive_lag(const struct model *m, size_t column)
{
    return column > 1 && m->lags[column - 1] == m->lags[column - 2] + 1;
}

/* Builds the normal equations without a design matrix: each column is the series shifted by a lag. Column 0 is all
 * ones. */
static void fit_model(const struct model *m, const struct scaled *s, double *ret_b)
{
    double a[RIDGE_CELLS(RIDGE_MAX)], c[RIDGE_MAX], target[HOURS_INPUT_MAX], ones[HOURS_INPUT_MAX];
    const double *columns[RIDGE_MAX] = {ones};
    size_t begin = m->lags[m->lags_n - 1], rows = s->n - begin, n = m->lags_n + 1;
    double *cell = a;

    for (size_t i = 0; i < rows; i++) {
        ones[i] = 1;
        target[i] = s->z[begin + i];
    }
    ones[rows] = 1; /* shift_dot_product() reads this element */
    for (size_t k = 1; k < n; k++) {
        columns[k] = s->z + begin - m->lags[k - 1];
        for (size_t i = 0; i < rows && m->prior[k - 1] != 0; i++)
            target[i] -= m->prior[k - 1] * columns[k][i];
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k <= i; k++, cell++) {
            size_t before = k ? k - 1 : 0; /* shifting column 0 leaves it unchanged */

            *cell = is_consecutive_lag(m, i) && (!k || is_consecutive_lag(m, k))
                        ? shift_dot_product(a[RIDGE_CELLS(i - 1) + before], columns[i], columns[k],
                                            rows)
                        : dot_product(columns[i], columns[k], rows);
        }
        c[i] = dot_product(columns[i], target, rows);
    }
    ridge_solve(a, c, (unsigned)n, m->lambda, ret_b);
}

/* Forecasts each hour from the preceding ones, including forecast ones. Values are clamped close to the observed
 * range. */
static void extend_series(const struct model *m, struct scaled *s, const double *b,
                          double *ret_next)
{
    for (size_t h = 0; h < HOURS_AHEAD; h++) {
        double sum = b[0];

        for (size_t k = 0; k < m->lags_n; k++)
            sum += (b[k + 1] + m->prior[k]) * s->z[s->n + h - m->lags[k]];
        sum = fmin(s->max + .5, fmax(s->min - .5, sum));
        s->z[s->n + h] = sum;
        sum = sum * s->stddev + s->mean;
        ret_next[h] = s->is_log ? exp(sum) : sum;
    }
}

bool hours_forecast(const double *means, size_t n, double ret_next[HOURS_AHEAD])
{
    const struct model *m = n >= (size_t)2 * WEEK ? &weekly : &daily;
    double b[RIDGE_MAX];
    struct scaled s;

    if (n < HOURS_INPUT_MIN)
        return false;
    if (n > HOURS_INPUT_MAX) {
        means += n - HOURS_INPUT_MAX;
        n = HOURS_INPUT_MAX;
    }
    if (n < WEEK) {
        for (size_t h = 0; h < HOURS_AHEAD; h++)
            ret_next[h] = means[n - 24 + h % 24];
        return true;
    }
    standardize_series(&s, means, n);
    fit_model(m, &s, b);
    extend_series(m, &s, b, ret_next);
    return true;
}
