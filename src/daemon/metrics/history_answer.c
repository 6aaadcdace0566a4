#include "daemon/metrics/history_answer.h"
#include "core/wire/wire_metric.h"
#include "daemon/metrics/needs.h"
#include "metrics/forecast/series_forecast.h"
#include "metrics/store/window.h"
#include <string.h>

#define HOUR_MS         3600000
#define RECORD_DELAY_MS 1000 /* maximum delay from the end of a step until it is recorded */

/* ---- selecting series ---- */

static bool is_wanted(const struct get_history *q, struct bytes series)
{
    for (uint32_t i = 0; i < q->series_n; i++)
        if (metric_matches(q->series[i], series))
            return true;
    return q->series_n == 0;
}

static uint32_t select_series(const struct history *h, const struct get_history *q,
                              struct history_series *ret, uint32_t *columns, struct arena *mem)
{
    struct history_series s;
    uint32_t at = 0, n = 0;
    while (history_next(h, &at, &s)) {
        if (!is_wanted(q, s.name))
            continue;
        columns[n] = s.column;
        ret[n] = s;
        ret[n++].name = arena_bytes(mem, s.name);
    }
    return n;
}

/* ---- selecting the time window ---- */

static uint32_t min_u32(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static struct window query_window(const struct history *h, const struct get_history *q,
                                  int64_t wall_ms, uint32_t series_n)
{
    uint64_t recorded_s = (uint64_t)(wall_ms - RECORD_DELAY_MS) / 1000;
    uint64_t to_s = q->to_ms > 0 ? (uint64_t)q->to_ms / 1000 : recorded_s;
    uint64_t from_s = q->from_ms > 0          ? (uint64_t)q->from_ms / 1000
                      : to_s > HOUR_MS / 1000 ? to_s - HOUR_MS / 1000
                                              : 0;
    uint32_t max = min_u32(HISTORY_STEPS_MAX, HISTORY_VALUES_MAX / (series_n > 0 ? series_n : 1));
    if (to_s > recorded_s - recorded_s % 10) /* the current step has no values yet */
        to_s = recorded_s - recorded_s % 10;
    return window_fit(h, from_s, to_s, (q->step_ms + 999) / 1000,
                      q->step_ms > 0 ? max : min_u32(max, HISTORY_STEPS), (uint64_t)wall_ms / 1000);
}

static void fill_values(const struct history *h, const struct window *w, const uint32_t *columns,
                        struct history_values *ret, struct history_values_series *series,
                        struct arena *mem)
{
    size_t all = (size_t)ret->series_n * w->steps;
    uint64_t *values = arena_array(mem, all, sizeof *values);
    window_read(h, w, columns, ret->series_n, values);
    for (size_t i = 0; i < all; i++)
        values[i] = values[i] == METRIC_NONE ? 0 : values[i] + 1;
    for (uint32_t i = 0; i < ret->series_n; i++) {
        series[i].values = values + (size_t)i * w->steps;
        series[i].values_n = w->steps;
    }
    ret->from_ms = (int64_t)w->from_s * 1000;
    ret->step_ms = w->step_s > UINT32_MAX / 1000 ? UINT32_MAX : w->step_s * 1000;
    ret->steps = w->steps;
}

/* ---- forecasts and resource needs ---- */

/* Percentages are capped at 100 %, except for process CPU usage, which is relative to one CPU. */
static uint64_t series_maximum(const struct history_series *s)
{
    const struct bytes cpu = bytes_str("/cpu"), host = bytes_str("host/");
    bool per_cpu = s->name.len > cpu.len && !bytes_starts(s->name, host) &&
                   bytes_equal(bytes_of(s->name.data + s->name.len - cpu.len, cpu.len), cpu);
    return s->unit == METRIC_UNIT_PERCENT && !per_cpu ? 100000 : UINT64_MAX;
}

static uint64_t min_u64(uint64_t value, uint64_t max)
{
    return value < max ? value : max;
}

/* On the wire, 0 means unknown, and other values are offset by 1. */
static uint32_t encode_optional(uint32_t thousandths)
{
    return thousandths == SERIES_FORECAST_UNKNOWN ? 0 : thousandths + 1;
}

static const struct forecast *convert_forecast(const struct series_forecast *src, uint64_t max,
                                               int64_t wall_ms, struct arena *mem)
{
    struct forecast *ret = arena_array(mem, 1, sizeof *ret);
    struct forecast_point *minutes = arena_array(mem, SERIES_FORECAST_HORIZONS, sizeof *minutes);
    uint64_t *hours = arena_array(mem, HOURS_AHEAD, sizeof *hours);
    for (uint32_t i = 0; i < src->minutes_n; i++)
        minutes[i] = (struct forecast_point){.ahead_s = series_forecast_ahead_s[i],
                                             .value = min_u64(src->minutes[i], max),
                                             .p90 = min_u64(src->high[i], max)};
    for (uint32_t i = 0; i < src->hours_n; i++)
        hours[i] = min_u64(src->hours[i], max);
    *ret = (struct forecast){.from_ms = wall_ms,
                             .minutes = minutes,
                             .minutes_n = src->minutes_n,
                             .hours_from_ms = (int64_t)src->hours_from_s * 1000,
                             .hours = hours,
                             .hours_n = src->hours_n,
                             .error = encode_optional(src->error),
                             .coverage = encode_optional(src->covered),
                             .hours_error = encode_optional(src->hours_error)};
    return ret;
}

static void add_forecasts(const struct history *h, const struct history_series *found,
                          const uint32_t *columns, uint32_t n, int64_t wall_ms,
                          struct history_values_series *series, struct arena *mem)
{
    struct series_forecast *all = arena_array(mem, n, sizeof *all);
    series_forecast_read(h, columns, n, (uint64_t)wall_ms / 1000, all);
    for (uint32_t i = 0; i < n; i++)
        series[i].forecast = convert_forecast(&all[i], series_maximum(&found[i]), wall_ms, mem);
}

static void add_needs(const struct history *h, const struct history_series *found, uint32_t n,
                      int64_t wall_ms, struct history_values_series *series)
{
    for (uint32_t i = 0; i < n; i++) {
        uint64_t needs = needs_estimate(h, &found[i], (uint64_t)wall_ms / 1000);
        series[i].recommendation = needs == METRIC_NONE ? 0 : needs + 1;
        series[i].pattern = bytes_str(
            capacity_kind_name(needs_usage_pattern(h, &found[i], (uint64_t)wall_ms / 1000)));
    }
}

const char *history_answer_query(const struct history *h, const struct get_history *q,
                                 int64_t wall_ms, struct history_values *ret, struct arena *mem)
{
    if (q->from_ms > 0 && (q->from_ms > wall_ms || (q->to_ms > 0 && q->from_ms > q->to_ms)))
        return "from is later than to, or is in the future by this host's clock";
    struct history_series *found = arena_array(mem, LAYOUT_COLUMNS_MAX, sizeof *found);
    uint32_t *columns = arena_array(mem, LAYOUT_COLUMNS_MAX, sizeof *columns);
    uint32_t n = select_series(h, q, found, columns, mem);
    struct history_values_series *series = arena_array(mem, n, sizeof *series);
    for (uint32_t i = 0; i < n; i++) {
        series[i].series = found[i].name;
        series[i].unit = (enum metric_unit)found[i].unit;
    }
    *ret = (struct history_values){.series = series, .series_n = n};
    if (q->series_n > 0 && q->recommend) {
        add_needs(h, found, min_u32(n, HISTORY_NEEDS_MAX), wall_ms, series);
    } else if (q->series_n > 0) {
        struct window w = query_window(h, q, wall_ms, n);
        fill_values(h, &w, columns, ret, series, mem);
        if (q->forecast)
            add_forecasts(h, found, columns, min_u32(n, HISTORY_FORECASTS_MAX), wall_ms, series,
                          mem);
    }
    return NULL;
}
