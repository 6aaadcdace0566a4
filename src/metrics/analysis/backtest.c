#include "metrics/analysis/backtest.h"

#include "core/control/scaling/scale_policy.h"
#include "core/control/scaling/service_load.h"
#include "lib/base/mem.h"
#include "metrics/analysis/history_series.h"
#include "metrics/forecast/minutes.h"

#include <stdio.h>
#include <string.h>

#define MINUTE_MS          60000
#define HOUR_MS            3600000
#define DECISIONS_PER_STEP 6u
#define FORECAST_STEPS     2u /* the same horizon as the daemon's */
#define DEFAULT_MAX        100u

void backtest_init(struct backtest *b, const struct service_spec *spec, uint32_t instances)
{
    *b = (struct backtest){.spec = spec, .scale = spec->scale, .instances = instances};
    if (!b->scale.max)
        b->scale = (struct scale_spec){.min = 1, .max = DEFAULT_MAX};
}

/* ---- the recorded load ---- */

struct get_history backtest_query(const struct backtest *b, int64_t from_ms, struct arena *mem)
{
    static const char *const metrics[][2] = {
        {"instance", "*/cpu"},         {"instance", "*/requests"},  {"instance", "*/latency_p50"},
        {"instance", "*/latency_p95"}, {"service", "requests"},     {"service", "latency_p50"},
        {"service", "latency_p95"},    {"service", METRIC_STARTING}};
    enum { METRICS = sizeof(metrics) / sizeof(metrics[0]) };
    struct bytes *series = arena_array(mem, METRICS, sizeof(*series));
    uint32_t n = 0;

    if (b->scale.metric == SCALE_BY_QUEUE)
        series[n++] =
            bytes_str(arena_printf(mem, "service/" BYTES_FMT "/demand", BYTES_ARG(b->spec->name)));
    for (size_t i = 0; i < METRICS && b->scale.metric != SCALE_BY_QUEUE; i++)
        series[n++] = bytes_str(arena_printf(mem, "%s/" BYTES_FMT "/%s", metrics[i][0],
                                             BYTES_ARG(b->spec->name), metrics[i][1]));
    return (struct get_history){.series = series,
                                .series_n = n,
                                .from_ms = from_ms,
                                .step_ms = b->step_ms ? b->step_ms : MINUTE_MS};
}

/* Finds another metric of the instance or service that the series `requests` belongs to. */
static const struct history_values_series *find_sibling(const struct history_values *h,
                                                        struct bytes requests, const char *metric)
{
    size_t prefix_len = requests.len - strlen("requests");

    for (uint32_t i = 0; i < h->series_n; i++) {
        if (h->series[i].series.len == prefix_len + strlen(metric) &&
            history_series_has_suffix(h->series[i].series, metric) &&
            memcmp(h->series[i].series.data, requests.data, prefix_len) == 0)
            return &h->series[i];
    }
    return NULL;
}

/* A value in a history response is the measurement plus 1, and 0 is a gap. */
static void append_value(struct metric_value *values, uint32_t *n,
                         const struct history_values_series *s, uint32_t step)
{
    if (s && step < s->values_n && s->values[step])
        values[(*n)++] = (struct metric_value){
            .series = s->series, .value = s->values[step] - 1, .unit = s->unit};
}

static uint64_t count_starting(const struct history_values *h, uint32_t step)
{
    for (uint32_t i = 0; i < h->series_n; i++) {
        const struct history_values_series *s = &h->series[i];

        if (history_series_has_suffix(s->series, "/" METRIC_STARTING) && step < s->values_n &&
            s->values[step])
            return (s->values[step] - 1 + 999) / 1000;
    }
    return 0;
}

/* Marks the CPU metrics of starting instances. The history has only their number, so the busiest instances are
 * assumed to be starting. */
static void mark_starting(struct metric_value *values, uint32_t n, uint64_t starting)
{
    for (; starting; starting--) {
        struct metric_value *busiest = NULL;

        for (struct metric_value *v = values; v < values + n; v++) {
            if (history_series_has_suffix(v->series, "/cpu") && !v->starting &&
                (!busiest || v->value > busiest->value))
                busiest = v;
        }
        if (!busiest)
            return;
        busiest->starting = true;
    }
}

/* Adds one host's load to each step. The metrics are ordered as a daemon reports them, because service_load_measure()
 * depends on that. */
static void add_load(struct backtest *b, const struct history_values *h, struct arena *mem)
{
    struct metric_value *values = arena_array(mem, h->series_n + 1, sizeof(*values));

    for (uint32_t step = 0; step < h->steps; step++) {
        int64_t at = (h->from_ms - b->from_ms) / b->step_ms + step;
        uint32_t n = 0;
        uint64_t busy;
        bool slow;

        for (uint32_t i = 0; i < h->series_n; i++) {
            const struct history_values_series *s = &h->series[i];

            if (history_series_has_suffix(s->series, "/cpu") ||
                history_series_has_suffix(s->series, "/requests"))
                append_value(values, &n, s, step);
            if (!history_series_has_suffix(s->series, "/requests"))
                continue;
            append_value(values, &n, find_sibling(h, s->series, "latency_p50"), step);
            append_value(values, &n, find_sibling(h, s->series, "latency_p95"), step);
        }
        mark_starting(values, n, count_starting(h, step));
        if (at < 0 || at >= b->steps || !n ||
            !service_load_measure(b->spec, values, n, &busy, &slow))
            continue;
        b->busy[at] += busy + !b->busy[at];
        b->slow[at] = b->slow[at] || slow;
    }
}

/* The history has no series of a queue's jobs, but it has the load that the autoscaler saw. Each host that recorded it
 * saw the whole load, so the hosts do not add up. */
static void add_queue_load(struct backtest *b, const struct history_values *h)
{
    const struct history_values_series *demand = &h->series[0];

    for (uint32_t step = 0; step < demand->values_n; step++) {
        int64_t at = (h->from_ms - b->from_ms) / b->step_ms + step;

        if (at >= 0 && at < b->steps && demand->values[step] > b->busy[at])
            b->busy[at] = demand->values[step];
    }
}

void backtest_add_host(struct backtest *b, const struct history_values *response, struct arena *mem)
{
    if (!response->series_n || !response->steps)
        return;
    if (!b->steps) {
        b->from_ms = response->from_ms;
        b->step_ms = response->step_ms;
        b->steps = response->steps;
        b->busy = arena_array(mem, b->steps, sizeof(*b->busy));
        b->slow = arena_array(mem, b->steps, sizeof(*b->slow));
    }
    if (response->step_ms != b->step_ms)
        return;
    if (b->scale.metric == SCALE_BY_QUEUE)
        add_queue_load(b, response);
    else
        add_load(b, response, mem);
}

/* ---- the replay ---- */

static void count_step(struct backtest_outcome *o, const struct backtest *b, uint32_t step,
                       uint32_t instances)
{
    o->instance_ms += (uint64_t)instances * b->step_ms;
    o->overloaded_steps += b->busy[step] - 1 > instances * UINT64_C(1000);
    o->max_instances = instances > o->max_instances ? instances : o->max_instances;
    o->min_instances = instances < o->min_instances ? instances : o->min_instances;
    o->steps++;
}

static struct backtest_outcome replay_scaled(const struct backtest *b)
{
    struct backtest_outcome o = {.min_instances = UINT32_MAX};
    struct minutes *minutes = mem_alloc(sizeof(*minutes));
    struct scale_history past = {0};
    uint32_t instances = b->instances;
    bool grew = false;

    minutes_init(minutes, b->step_ms / 1000, FORECAST_STEPS);
    for (uint32_t step = 0; step < b->steps; step++) {
        int64_t at_ms = b->from_ms + (int64_t)step * b->step_ms;
        struct scale_load load = {.expected = (uint64_t)minutes->p90};

        if (!b->busy[step])
            continue;
        load.now = b->busy[step] - 1;
        load.misses_slo = b->slow[step];
        count_step(&o, b, step, instances);
        for (uint32_t i = 0; i < DECISIONS_PER_STEP; i++) {
            uint32_t wanted = scale_decide(&past, &b->scale, &load, instances,
                                           (at_ms + i * b->step_ms / DECISIONS_PER_STEP) * KITH_MS)
                                  .count;

            o.changes += wanted != instances;
            o.reversals += wanted < instances && grew;
            grew = wanted == instances ? grew : wanted > instances;
            instances = wanted;
        }
        minutes_add(minutes, (uint64_t)at_ms / 1000, (double)load.now);
    }
    mem_free(minutes);
    return o;
}

static struct backtest_outcome replay_fixed(const struct backtest *b)
{
    struct backtest_outcome o = {.min_instances = UINT32_MAX};

    for (uint32_t step = 0; step < b->steps; step++) {
        if (b->busy[step])
            count_step(&o, b, step, b->instances);
    }
    return o;
}

bool backtest_run(struct backtest_result *ret, const struct backtest *b)
{
    if (!b->steps)
        return false;
    *ret = (struct backtest_result){.scaled = replay_scaled(b), .fixed = replay_fixed(b)};
    return ret->scaled.steps > 0;
}

/* ---- output ---- */

static json_t *outcome_json(const char *policy, const struct backtest *b,
                            const struct backtest_outcome *o)
{
    return json_pack("{s:s, s:f, s:I, s:I, s:f, s:I, s:I}", "policy", policy, "instance_hours",
                     (double)o->instance_ms / HOUR_MS, "least", (json_int_t)o->min_instances,
                     "most", (json_int_t)o->max_instances, "short_minutes",
                     (double)o->overloaded_steps * b->step_ms / MINUTE_MS, "changes",
                     (json_int_t)o->changes, "turns", (json_int_t)o->reversals);
}

static void print_outcome(struct buf *out, const char *policy, const struct backtest *b,
                          const struct backtest_outcome *o)
{
    buf_printf(out, "%-22s %14.1f %6u %5u %14.0f %8u %6u\n", policy,
               (double)o->instance_ms / HOUR_MS, o->min_instances, o->max_instances,
               (double)o->overloaded_steps * b->step_ms / MINUTE_MS, o->changes, o->reversals);
}

void backtest_print(struct buf *out, const struct backtest *b, const struct backtest_result *result)
{
    char fixed[32];

    snprintf(fixed, sizeof(fixed), "always %u, as now", b->instances);
    buf_printf(out, BYTES_FMT ", from %u to %u by %s, over %.1f hours of history\n",
               BYTES_ARG(b->spec->name), b->scale.min, b->scale.max, scale_by_name(b->scale.metric),
               (double)result->scaled.steps * b->step_ms / HOUR_MS);
    buf_printf(out, "%-22s %14s %6s %5s %14s %8s %6s\n", "", "INSTANCE-HOURS", "LEAST", "MOST",
               "MINUTES SHORT", "CHANGES", "TURNS");
    print_outcome(out, "scale", b, &result->scaled);
    print_outcome(out, fixed, b, &result->fixed);
}

json_t *backtest_json(const struct backtest *b, const struct backtest_result *result)
{
    return json_pack("[o, o]", outcome_json("scale", b, &result->scaled),
                     outcome_json("count", b, &result->fixed));
}
