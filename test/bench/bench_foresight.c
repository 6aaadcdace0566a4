/*
 * Measures the accuracy of src/metrics/forecast on public time series. Prints `NAME VALUE` lines for
 * test/bench/bench_foresight.py.
 *
 *   bench-foresight hours FILE
 *       M4's hourly series: error relative to Naive2, as in the competition (OWA)
 *   bench-foresight minutes FILE STEP_S
 *       one value per line: error relative to repeating the previous day's value
 *   bench-foresight odd STEP_S
 *       reads `TIME VALUE` lines from standard input; prints the alarm score of each, or 0
 *   bench-foresight quiet
 *       alarms per week in synthetic series without anomalies
 */
#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "metrics/forecast/anomaly.h"
#include "metrics/forecast/hours.h"
#include "metrics/forecast/minutes.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DAY   24
#define DAY_S 86400u

static double now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static FILE *open_or_end(const char *path)
{
    FILE *f = fopen(path, "r");

    if (!f) {
        perror(path);
        exit(2);
    }
    return f;
}

/* ---- M4 ---- */

struct errors { /* sums over series */
    double smape, mase;
};

static void judge(struct errors *e, const double *y, size_t n, const double *next)
{
    double smape = 0, off = 0, naive = 0;

    for (size_t i = 0; i < HOURS_AHEAD; i++) {
        off += fabs(y[n + i] - next[i]);
        smape += 200 * fabs(y[n + i] - next[i]) / (fabs(y[n + i]) + fabs(next[i]));
    }
    for (size_t i = DAY; i < n; i++)
        naive += fabs(y[i] - y[i - DAY]);
    e->smape += smape / HOURS_AHEAD;
    e->mase += off / HOURS_AHEAD / (naive / (double)(n - DAY));
}

/* Seasonal at all? As the competition's test: the autocorrelation after a day is beyond its 90 % band. */
static bool is_daily(const double *y, size_t n)
{
    double mean = 0, all = 0, r[DAY + 1] = {0}, before = 0;

    for (size_t i = 0; i < n; i++)
        mean += y[i] / (double)n;
    for (size_t i = 0; i < n; i++)
        all += (y[i] - mean) * (y[i] - mean);
    for (size_t k = 1; k <= DAY; k++) {
        for (size_t i = k; i < n; i++)
            r[k] += (y[i] - mean) * (y[i - k] - mean) / all;
        before += k < DAY ? r[k] * r[k] : 0;
    }
    return fabs(r[DAY]) > 1.645 * sqrt((1 + 2 * before) / (double)n);
}

/* Naive2: the last value without the day's course (classical, by ratios), then with it again. */
static void naive2(const double *y, size_t n, double *next)
{
    double course[DAY] = {0}, sum = 0;
    size_t seen[DAY] = {0};

    for (size_t i = 0; i < DAY; i++)
        course[i] = 1;
    if (is_daily(y, n)) {
        memset(course, 0, sizeof(course));
        for (size_t i = DAY / 2; i + DAY / 2 < n; i++) {
            double mean = (y[i - DAY / 2] + y[i + DAY / 2]) / 2;

            for (size_t k = i - DAY / 2 + 1; k < i + DAY / 2; k++)
                mean += y[k];
            course[i % DAY] += y[i] * DAY / mean;
            seen[i % DAY]++;
        }
        for (size_t i = 0; i < DAY; i++)
            sum += course[i] /= (double)seen[i];
        for (size_t i = 0; i < DAY; i++)
            course[i] *= DAY / sum;
    }
    for (size_t i = 0; i < HOURS_AHEAD; i++)
        next[i] = y[n - 1] / course[(n - 1) % DAY] * course[(n + i) % DAY];
}

static double owa(const struct errors *e, const struct errors *naive)
{
    return (e->smape / naive->smape + e->mase / naive->mase) / 2;
}

static void hours(const char *path)
{
    FILE *f = open_or_end(path);
    struct errors own = {0}, naive = {0}, seasonal = {0};
    size_t series, n, ahead;
    double took_us = 0;

    if (fscanf(f, "%zu", &series) != 1)
        exit(2);
    for (size_t i = 0; i < series; i++) {
        double next[HOURS_AHEAD];

        if (fscanf(f, "%*s %zu %zu", &n, &ahead) != 2 || ahead != HOURS_AHEAD || n > 100000)
            exit(2);
        double *y = mem_alloc((n + ahead) * sizeof(*y));

        for (size_t k = 0; k < n + ahead; k++)
            if (fscanf(f, "%lf", &y[k]) != 1)
                exit(2);
        double begin_us = now_us();

        hours_forecast(y, n, next);
        took_us += now_us() - begin_us;
        judge(&own, y, n, next);
        naive2(y, n, next);
        judge(&naive, y, n, next);
        for (size_t k = 0; k < HOURS_AHEAD; k++)
            next[k] = y[n - DAY + k % DAY];
        judge(&seasonal, y, n, next);
        mem_free(y);
    }
    printf("owa %.4f\nseasonal_owa %.4f\nus %.2f\n", owa(&own, &naive), owa(&seasonal, &naive),
           took_us / (double)series);
    printf("naive2_smape %.3f\nnaive2_mase %.3f\n", naive.smape / (double)series,
           naive.mase / (double)series);
    fclose(f);
}

/* ---- minutes ---- */

static double *read_all(const char *path, size_t *ret_n)
{
    FILE *f = open_or_end(path);
    size_t room = 1024;
    double *y = mem_alloc(room * sizeof(*y));

    for (*ret_n = 0; fscanf(f, "%lf", &y[*ret_n]) == 1; ++*ret_n) {
        if (*ret_n + 1 == room)
            y = mem_grow(y, room *= 2, sizeof(*y));
    }
    fclose(f);
    return y;
}

static void minutes(const char *path, uint32_t step_s, uint32_t ahead)
{
    size_t n, day = DAY_S / step_s, judged = 0, covered = 0;
    double *y = read_all(path, &n), off = 0, naive = 0;
    struct minutes *m = mem_alloc(sizeof(*m));
    double *next = mem_alloc(n * sizeof(*next)), *high = mem_alloc(n * sizeof(*high)),
           begin_us = now_us();

    minutes_init(m, step_s, ahead);
    for (size_t i = 0; i < n; i++) {
        minutes_add(m, DAY_S + i * step_s, y[i]);
        next[i] = m->predicted;
        high[i] = m->p90;
    }
    double took_us = now_us() - begin_us;

    for (size_t i = 8 * day; i < n; i++) {
        off += fabs(y[i] - next[i - ahead]);
        naive += fabs(y[i] - y[i - day]);
        covered += y[i] <= high[i - ahead];
        judged++;
    }
    printf("error %.4f\ncovered %.4f\nus %.3f\nbytes %zu\n", off / naive,
           (double)covered / (double)judged, took_us / (double)n, sizeof(*m));
    mem_free(m);
    mem_free(next);
    mem_free(high);
    mem_free(y);
}

/* ---- what is odd ---- */

static void odd(uint32_t step_s)
{
    struct anomaly *o = mem_alloc(sizeof(*o));
    uint64_t at_s;
    double value;

    anomaly_init(o, step_s);
    while (scanf("%" SCNu64 " %lf", &at_s, &value) == 2)
        printf("%.3f\n", anomaly_add(o, at_s, value) ? (double)o->score : 0);
    mem_free(o);
}

/* Figures of which nothing is odd, made up: levels, days, weeks, small counts, and a level that wanders. */
#define KINDS 5
#define RUNS  20
#define WEEKS 12u

static double quiet_value(unsigned kind, uint64_t at_s, struct rng *rng, double *level)
{
    double noise = ((double)rng_below(rng, 1000) + (double)rng_below(rng, 1000) +
                    (double)rng_below(rng, 1000)) /
                       1500 -
                   1;
    double day = 1 - cos(2 * 3.14159265 * (double)(at_s % DAY_S) / DAY_S);
    double events = 0;

    switch (kind) {
    case 0:
        return 100 + 10 * noise;
    case 1:
        return 50 + 200 * day + 15 * noise;
    case 2:
        return (at_s / DAY_S % 7 < 5 ? 1 : .4) * (50 + 200 * day) + 10 * noise;
    case 3:
        for (unsigned i = 0; i < 50; i++)
            events += rng_below(rng, 20) == 0;
        return events;
    default:
        *level += .05 * (100 - *level) + 5 * noise;
        return *level > 0 ? *level : 0;
    }
}

static void quiet(void)
{
    struct anomaly *o = mem_alloc(sizeof(*o));
    unsigned alarms[KINDS] = {0}, all = 0;

    for (unsigned run = 0; run < KINDS * RUNS; run++) {
        struct rng rng;
        double level = 100;

        rng_seed(&rng, run + 1);
        anomaly_init(o, ANOMALY_STEP_S);
        for (uint64_t at_s = DAY_S; at_s < (1 + WEEKS * 7) * (uint64_t)DAY_S;
             at_s += ANOMALY_STEP_S) {
            bool alarm = anomaly_add(o, at_s, quiet_value(run % KINDS, at_s, &rng, &level));

            alarms[run % KINDS] += alarm && at_s >= 8 * DAY_S;
        }
    }
    for (unsigned i = 0; i < KINDS; i++) {
        printf("kind%u %.3f\n", i, (double)alarms[i] / RUNS / (WEEKS - 1));
        all += alarms[i];
    }
    printf("a_week %.3f\n", (double)all / RUNS / KINDS / (WEEKS - 1));
    mem_free(o);
}

int main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "hours") == 0) {
        hours(argv[2]);
    } else if (argc == 5 && strcmp(argv[1], "minutes") == 0) {
        minutes(argv[2], (uint32_t)atoi(argv[3]), (uint32_t)atoi(argv[4]));
    } else if (argc == 3 && strcmp(argv[1], "odd") == 0) {
        odd((uint32_t)atoi(argv[2]));
    } else if (argc == 2 && strcmp(argv[1], "quiet") == 0) {
        quiet();
    } else {
        fprintf(stderr,
                "bench-foresight hours FILE | minutes FILE STEP_S AHEAD | odd STEP_S | quiet\n");
        return 2;
    }
    return 0;
}
