/*
 * Replays a web site's requests against an autoscaling policy, for test/bench/bench_foresight.py.
 *
 *   bench-scale FILE SERVICE_S START_S POLICY
 *
 * Each line of FILE has one minute's request count. POLICY is kith, kith-turns or hpa. Requests arrive at random times
 * within their minute and wait in one queue for the first free instance. Service times are exponential with mean
 * SERVICE_S. An instance takes START_S to start.
 *
 * Scoring starts on day 14. A minute is bad if more than 5 % of its requests took longer than 10 times SERVICE_S.
 * Prints bad minutes, instance hours and reversals from scaling up to scaling down, each per day, and the time per
 * decision.
 */
#include "core/control/scaling/scale_policy.h"
#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "metrics/forecast/minutes.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DAY_MINUTES 1440u
#define FIRST_DAY   14u
#define MOST        400u /* instances */
#define AHEAD       2u   /* as in daemon/metrics/demand_watch.h */
#define TARGET      .7   /* of the HPA */
#define TOLERANCE   .1
#define HPA_EVERY   15.0
#define KITH_EVERY  10.0
#define HPA_DOWN    20u /* looks that a lower count waits for: 5 minutes */

struct world {
    double free_at[MOST]; /* of each instance, as a heap */
    uint32_t n;
    double ready_at[MOST]; /* of those that were started, from `ready` on: they do not serve yet */
    uint32_t started, ready;
    double service_s, start_s;
    double busy_s, last_s; /* used since the last look */
    double work;           /* that came since then */
    struct rng rng;
};

/* ---- instances ---- */

static void sink(struct world *w, uint32_t at)
{
    double value = w->free_at[at];

    for (uint32_t child; (child = 2 * at + 1) < w->n; at = child) {
        child += child + 1 < w->n && w->free_at[child + 1] < w->free_at[child];
        if (w->free_at[child] >= value)
            break;
        w->free_at[at] = w->free_at[child];
    }
    w->free_at[at] = value;
}

static void resize(struct world *w, uint32_t count, double now_s)
{
    count = count < 1 ? 1 : count > MOST ? MOST : count;
    while (w->n > count) { /* remove the instance that becomes idle first */
        w->free_at[0] = w->free_at[--w->n];
        sink(w, 0);
    }
    while (w->n < count) {
        uint32_t at = w->n++;

        for (double value = now_s + w->start_s; at && w->free_at[(at - 1) / 2] > value;
             at = (at - 1) / 2)
            w->free_at[at] = w->free_at[(at - 1) / 2];
        w->free_at[at] = now_s + w->start_s;
        w->ready_at[w->started++ % MOST] = now_s + w->start_s;
    }
}

static double share(struct rng *rng)
{
    return ((double)(rng_u64(rng) >> 11) + 1) / 9007199254740993.0;
}

/* How long it takes until it is answered. */
static double serve(struct world *w, double at_s)
{
    double begin_s = w->free_at[0] > at_s ? w->free_at[0] : at_s;
    double takes_s = -log(share(&w->rng)) * w->service_s;

    w->free_at[0] = begin_s + takes_s;
    sink(w, 0);
    w->busy_s += takes_s;
    w->work += w->service_s;
    return begin_s + takes_s - at_s;
}

/* ---- policies ---- */

struct policy {
    bool hpa;
    struct scale_spec spec;
    struct scale_history past;
    struct minutes *minutes;
    double expected[AHEAD + 1];
    uint32_t recommended[HPA_DOWN], looks;
    double spent_us;
};

static double now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* As the documentation of Kubernetes has it: those that do not serve yet count as idle where it would grow. */
static uint32_t hpa(struct policy *p, struct world *w, double now_s)
{
    uint32_t highest = 0;

    while (w->ready < w->started && w->ready_at[w->ready % MOST] <= now_s)
        w->ready++;
    uint32_t ready = w->n > w->started - w->ready ? w->n - (w->started - w->ready) : 1;
    double used = fmin(w->busy_s / HPA_EVERY, ready), ratio = used / ready / TARGET;

    if (ratio > 1 + TOLERANCE && ready < w->n) {
        ratio = used / w->n / TARGET;
        ratio = ratio < 1 ? 1 : ratio;
    }
    p->recommended[p->looks++ % HPA_DOWN] =
        fabs(ratio - 1) <= TOLERANCE ? w->n : (uint32_t)ceil(ratio * w->n - 1e-9);
    for (uint32_t i = 0; i < HPA_DOWN && i < p->looks; i++)
        highest = p->recommended[i] > highest ? p->recommended[i] : highest;
    uint32_t last = p->recommended[(p->looks - 1) % HPA_DOWN];

    return last > w->n ? last : highest < w->n ? highest : w->n;
}

static uint32_t kith(struct policy *p, const struct world *w, double at_s)
{
    struct scale_load load = {.now = (uint64_t)(1000 * w->work / KITH_EVERY)};
    double begin_us = now_us();

    for (uint32_t i = 0; i <= AHEAD; i++)
        load.expected =
            p->expected[i] > (double)load.expected ? (uint64_t)p->expected[i] : load.expected;
    uint32_t count =
        scale_decide(&p->past, &p->spec, &load, w->n, (kith_time)(at_s * 1e6) + KITH_MIN).count;

    p->spent_us += now_us() - begin_us;
    p->looks++;
    return count;
}

static uint32_t look(struct policy *p, struct world *w, double at_s)
{
    uint32_t count = p->hpa ? hpa(p, w, at_s) : kith(p, w, at_s);

    w->busy_s = w->work = 0;
    return count;
}

/* ---- the days ---- */

struct judged {
    uint32_t minutes, bad, turns;
    double hours;
    bool grew;
};

static void minute(struct world *w, struct policy *p, uint32_t at, uint32_t requests,
                   struct judged *j)
{
    double begin_s = at * 60.0, every_s = p->hpa ? HPA_EVERY : KITH_EVERY,
           next_s = begin_s + every_s;
    uint32_t slow = 0;

    for (uint32_t i = 0; i <= requests; i++) {
        double at_s = i < requests ? begin_s + 60 * (i + share(&w->rng)) / requests : begin_s + 60;

        for (; next_s <= at_s; next_s += every_s) {
            uint32_t count = look(p, w, next_s);

            j->turns += count < w->n && j->grew;
            j->grew = count == w->n ? j->grew : count > w->n;
            resize(w, count, next_s);
            j->hours += w->n * every_s / 3600;
        }
        if (i < requests)
            slow += serve(w, at_s) > 10 * w->service_s;
    }
    minutes_add(p->minutes, (at + DAY_MINUTES) * UINT64_C(60), 1000 * requests * w->service_s / 60);
    p->expected[at % (AHEAD + 1)] = p->minutes->p90;
    j->bad += slow * 20 > requests;
    j->minutes++;
}

int main(int argc, char **argv)
{
    FILE *f = argc == 5 ? fopen(argv[1], "r") : NULL;
    struct judged j = {0};
    uint32_t requests;

    if (!f) {
        fprintf(stderr, "bench-scale FILE SERVICE_S START_S kith|kith-turns|hpa\n");
        return 2;
    }
    struct world *w = mem_alloc(sizeof(*w));
    struct policy p = {.hpa = strcmp(argv[4], "hpa") == 0,
                       .spec = {.min = 1, .max = MOST},
                       .minutes = mem_alloc(sizeof(*p.minutes))};

    w->service_s = atof(argv[2]);
    w->start_s = atof(argv[3]);
    rng_seed(&w->rng, 1);
    resize(w, 10, -1000);
    minutes_init(p.minutes, 60, AHEAD);
    for (uint32_t at = 0; fscanf(f, "%u", &requests) == 1 && at < 40 * DAY_MINUTES; at++) {
        if (strcmp(argv[4], "kith") == 0) /* as many turns as it wants */
            p.past.tokens = 2000000;
        if (at == FIRST_DAY * DAY_MINUTES)
            j = (struct judged){0};
        minute(w, &p, at, requests, &j);
    }
    double days = (double)j.minutes / DAY_MINUTES;

    printf("bad %.3f\nhours %.2f\nturns %.2f\ndecision_us %.3f\n", j.bad / days, j.hours / days,
           j.turns / days, p.spent_us / (p.looks ? p.looks : 1));
    mem_free(p.minutes);
    mem_free(w);
    fclose(f);
    return 0;
}
