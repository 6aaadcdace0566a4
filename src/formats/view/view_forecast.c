#include "formats/view/view_forecast.h"

#include "formats/view/chart.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_history.h"

#include <inttypes.h>

#define HOUR_MS   3600000
#define HOURS_MAX 48

bool forecast_is_empty(const struct forecast *f)
{
    return !f || (f->minutes_n == 0 && f->hours_n == 0);
}

/* ---- JSON ---- */

/* Writes a ratio such as 0.225. `value` is in thousandths plus 1, and 0 means unknown. */
static void write_ratio(struct buf *out, const char *name, uint32_t value)
{
    buf_printf(out, ", \"%s\": ", name);
    if (value == 0)
        buf_str(out, "null");
    else
        view_print_metric(out, METRIC_UNIT_COUNT, value - 1);
}

void forecast_write_json(struct buf *out, enum metric_unit unit, const struct forecast *f)
{
    buf_printf(out, "{\"from_ms\": %" PRId64 ", \"minutes\": [", f->from_ms);
    for (uint32_t i = 0; i < f->minutes_n; i++) {
        buf_printf(out, "%s{\"ahead_s\": %u, \"value\": ", i ? ", " : "", f->minutes[i].ahead_s);
        view_print_metric(out, unit, f->minutes[i].value);
        buf_str(out, ", \"high\": ");
        view_print_metric(out, unit, f->minutes[i].p90);
        buf_byte(out, '}');
    }
    buf_printf(out, "], \"hours_from_ms\": %" PRId64 ", \"hours\": [", f->hours_from_ms);
    for (uint32_t i = 0; i < f->hours_n; i++) {
        buf_str(out, i ? ", " : "");
        view_print_metric(out, unit, f->hours[i]);
    }
    buf_byte(out, ']');
    write_ratio(out, "error", f->error);
    write_ratio(out, "covered", f->coverage);
    write_ratio(out, "hours_error", f->hours_error);
    buf_byte(out, '}');
}

/* ---- text output ---- */

static uint32_t find_peak_hour(const struct forecast *f)
{
    uint32_t highest = 0;

    for (uint32_t i = 1; i < f->hours_n; i++) {
        if (f->hours[i] > f->hours[highest])
            highest = i;
    }
    return highest;
}

void forecast_print_summary(struct buf *out, enum metric_unit unit, const struct forecast *f)
{
    const char *separator = "expected: ";

    buf_printf(out, "%*s", CHART_LABEL_WIDTH, "");
    if (f->minutes_n) {
        const struct forecast_point *last = &f->minutes[f->minutes_n - 1];

        buf_str(out, separator);
        chart_print_value(out, unit, last->value);
        buf_printf(out, " in %u min, p90 ", last->ahead_s / 60);
        chart_print_value(out, unit, last->p90);
        separator = "; ";
    }
    if (f->hours_n) {
        uint32_t hour = find_peak_hour(f);

        buf_printf(out, "%sat most ", separator);
        chart_print_value(out, unit, f->hours[hour]);
        buf_printf(out, " in the next 2 days, %.16s UTC",
                   rfc3339_text(f->hours_from_ms + (int64_t)hour * HOUR_MS).s);
    }
    buf_byte(out, '\n');
}

static void show_minutes(struct buf *out, enum metric_unit unit, const struct forecast *f)
{
    buf_printf(out, "%-8s  %12s  %14s\n", "IN", "EXPECTED", "9 OF 10 BELOW");
    for (uint32_t i = 0; i < f->minutes_n; i++) {
        struct buf value = {0}, high = {0};

        chart_print_value(&value, unit, f->minutes[i].value);
        chart_print_value(&high, unit, f->minutes[i].p90);
        buf_printf(out, "%2u min    %12s  %14s\n", f->minutes[i].ahead_s / 60, buf_cstr(&value),
                   buf_cstr(&high));
        buf_deinit(&value);
        buf_deinit(&high);
    }
}

static void show_hours(struct buf *out, const struct history_values_series *s, unsigned columns,
                       bool blocks)
{
    const struct forecast *f = s->forecast;
    uint64_t values[HOURS_MAX];
    struct history_values_series hours = {.series = s->series, .unit = s->unit, .values = values};
    struct history_values all = {
        .from_ms = f->hours_from_ms, .step_ms = HOUR_MS, .series = &hours, .series_n = 1};

    for (uint32_t i = 0; i < f->hours_n && i < HOURS_MAX; i++)
        values[hours.values_n++] = f->hours[i] + 1;
    all.steps = hours.values_n;
    if (columns)
        chart_draw_forecast(out, &all, columns, blocks);
    else
        chart_print_table(out, &all);
}

/* Prints "0.23 times". `value` is in thousandths plus 1. */
static void print_ratio(struct buf *out, uint32_t value)
{
    buf_printf(out, "%u.%02u times", (value - 1) / 1000, (value - 1) % 1000 / 10);
}

static void show_accuracy(struct buf *out, const struct forecast *f)
{
    if (f->error) {
        buf_str(out, "Over the last day, the next-minute forecast error was ");
        print_ratio(out, f->error);
        buf_str(out, " that of using the previous day's value");
        if (f->coverage)
            buf_printf(out, "; %u %% of values were below the p90", (f->coverage + 4) / 10);
        buf_str(out, ".\n");
    } else if (f->minutes_n) {
        buf_str(out, "Forecast accuracy is available after a day.\n");
    }
    if (f->hours_error) {
        buf_str(out, "The forecast error for the last 48 hours was ");
        print_ratio(out, f->hours_error);
        buf_str(out, " that of the same baseline.\n");
    }
}

void forecast_show(struct buf *out, const struct history_values_series *s, unsigned columns,
                   bool blocks)
{
    term_escape_line(out, s->series);
    buf_byte(out, '\n');
    if (forecast_is_empty(s->forecast)) {
        buf_str(out,
                "no forecast: there is no data for the last full minutes, and less than a day of "
                "history\n");
        return;
    }
    if (s->forecast->minutes_n)
        show_minutes(out, s->unit, s->forecast);
    if (s->forecast->hours_n)
        show_hours(out, s, columns, blocks);
    else
        buf_str(out, "The 48-hour forecast needs a day of history.\n");
    show_accuracy(out, s->forecast);
}
