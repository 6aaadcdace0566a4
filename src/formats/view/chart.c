#include "formats/view/chart.h"

#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_forecast.h"
#include "formats/view/view_history.h"

#include <inttypes.h>
#include <string.h>

#define LEVELS 8 /* block heights per line */

/* ---- numbers ---- */

static void print_byte_size(struct buf *out, uint64_t value)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    size_t i = 0;
    uint64_t tenths = (value < UINT64_MAX / 20 ? value : UINT64_MAX / 20) * 10;

    for (; tenths >= 10240 && i + 1 < sizeof(units) / sizeof(units[0]); i++)
        tenths = (tenths + 512) / 1024;
    if (i == 0 || tenths >= 1000)
        buf_printf(out, "%" PRIu64 " %s", (tenths + 5) / 10, units[i]);
    else
        buf_printf(out, "%" PRIu64 ".%" PRIu64 " %s", tenths / 10, tenths % 10, units[i]);
}

/* Rounds for display: to at most three decimals below 1, one decimal below 100, and none from 100 on. */
static uint64_t round_for_display(uint64_t thousandths, enum metric_unit unit)
{
    /* 0.699 % is false precision for seven clock ticks. */
    uint64_t min_step = unit == METRIC_UNIT_PERCENT ? 10 : 1;
    uint64_t step = thousandths < 1000 ? min_step : thousandths < 100000 ? 100 : 1000;

    return (thousandths + step / 2) / step * step;
}

void chart_print_value(struct buf *out, enum metric_unit unit, uint64_t value)
{
    static const char *const suffixes[] = {[METRIC_UNIT_COUNT] = "",
                                           [METRIC_UNIT_PERCENT] = " %",
                                           [METRIC_UNIT_PER_SECOND] = "/s",
                                           [METRIC_UNIT_MS] = " ms"};

    if (unit == METRIC_UNIT_BYTES || unit == METRIC_UNIT_BYTES_PER_SECOND) {
        print_byte_size(out, value);
        buf_str(out, unit == METRIC_UNIT_BYTES ? "" : "/s");
        return;
    }
    view_print_metric(out, unit, round_for_display(value, unit));
    if ((size_t)unit < sizeof(suffixes) / sizeof(suffixes[0]))
        buf_str(out, suffixes[unit]);
}

/* ---- drawing ---- */

struct series_summary { /* summary of one series */
    uint64_t largest, last, sum;
    uint32_t n;
};

/* Samples are stored as value + 1, and 0 means no sample. */
static struct series_summary summarize_series(const struct history_values_series *s)
{
    struct series_summary summary = {0};

    for (uint32_t i = 0; i < s->values_n; i++) {
        if (!s->values[i])
            continue;
        summary.last = s->values[i] - 1;
        summary.largest = summary.last > summary.largest ? summary.last : summary.largest;
        summary.sum += summary.last;
        summary.n++;
    }
    return summary;
}

static void print_title(struct buf *out, const struct history_values_series *s,
                        const struct series_summary *summary, bool is_forecast)
{
    term_escape_line(out, s->series);
    if (summary->n == 0) {
        buf_str(out, "  no data in this period\n");
        return;
    }
    buf_str(out, is_forecast ? "  in the next 2 days" : "  now ");
    if (!is_forecast)
        chart_print_value(out, s->unit, summary->last);
    buf_str(out, ", mean ");
    chart_print_value(out, s->unit, summary->sum / summary->n);
    buf_str(out, ", largest ");
    chart_print_value(out, s->unit, summary->largest);
    buf_byte(out, '\n');
}

static void print_y_label(struct buf *out, enum metric_unit unit, uint64_t value, bool visible)
{
    struct buf text = {0};

    if (visible)
        chart_print_value(&text, unit, value);
    buf_printf(out, "%*s ", CHART_LABEL_WIDTH - 1, buf_cstr(&text));
    buf_deinit(&text);
}

/* Returns how much of this line's height the value fills, from 0 to LEVELS. */
static unsigned fill_level(uint64_t value, uint64_t largest, unsigned line)
{
    uint64_t all = CHART_HEIGHT * LEVELS;
    uint64_t level = largest >> 48 ? (value >> 16) * all / (largest >> 16) : value * all / largest;
    uint64_t below = (uint64_t)line * LEVELS;

    if (level == 0 && value > 0)
        level = 1;
    return level <= below ? 0 : level - below >= LEVELS ? LEVELS : (unsigned)(level - below);
}

static void draw_cell(struct buf *out, unsigned level, bool blocks)
{
    static const char *const eighths[] = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};

    if (blocks)
        buf_str(out, eighths[level]);
    else
        buf_byte(out, level == 0 ? ' ' : level < LEVELS / 2 ? '.' : '#');
}

static void draw_line(struct buf *out, const struct history_values_series *s, uint64_t largest,
                      unsigned line, unsigned width, bool blocks)
{
    print_y_label(out, s->unit, line ? largest : 0, line == CHART_HEIGHT - 1 || line == 0);
    for (unsigned x = 0; x < width; x++) {
        uint32_t step = (uint32_t)((uint64_t)x * s->values_n / width);

        if (s->values[step])
            draw_cell(out, fill_level(s->values[step] - 1, largest, line), blocks);
        else
            buf_str(out, line == 0 ? "." : " "); /* distinguish a gap from 0 */
    }
    while (out->len && out->data[out->len - 1] == ' ')
        out->len--;
    buf_byte(out, '\n');
}

/* Prints "16:05" for 2026-12-23T16:05:00.000Z, after the date if `day` is set. */
static void print_time(struct buf *out, int64_t wall_ms, bool day)
{
    struct rfc3339 t = rfc3339_text(wall_ms);

    if (day)
        buf_printf(out, "%.10s ", t.s);
    buf_printf(out, "%.5s", t.s + 11);
}

static void draw_time_axis(struct buf *out, const struct history_values *h, unsigned width)
{
    int64_t to_ms = h->from_ms + (int64_t)h->step_ms * h->steps;
    bool days = to_ms - h->from_ms > 86400000;
    struct buf from = {0}, to = {0};

    print_time(&from, h->from_ms, days);
    print_time(&to, to_ms, days);
    buf_str(&to, " UTC");
    buf_printf(out, "%*s%-*s%s\n", CHART_LABEL_WIDTH, "",
               (int)(width > to.len ? width - to.len : from.len + 1), buf_cstr(&from),
               buf_cstr(&to));
    buf_deinit(&from);
    buf_deinit(&to);
}

static void draw_charts(struct buf *out, const struct history_values *h, unsigned columns,
                        bool blocks, bool is_forecast)
{
    unsigned width = columns > CHART_LABEL_WIDTH + CHART_MIN_WIDTH ? columns - CHART_LABEL_WIDTH - 1
                                                                   : CHART_MIN_WIDTH;

    for (uint32_t i = 0; i < h->series_n; i++) {
        const struct history_values_series *s = &h->series[i];
        struct series_summary summary = summarize_series(s);

        print_title(out, s, &summary, is_forecast);
        for (unsigned line = CHART_HEIGHT; summary.n > 0 && line-- > 0;)
            draw_line(out, s, summary.largest ? summary.largest : 1, line, width, blocks);
        if (summary.n > 0)
            draw_time_axis(out, h, width);
        if (!forecast_is_empty(s->forecast))
            forecast_print_summary(out, s->unit, s->forecast);
    }
}

void chart_draw(struct buf *out, const struct history_values *h, unsigned columns, bool blocks)
{
    draw_charts(out, h, columns, blocks, /* is_forecast= */ false);
}

void chart_draw_forecast(struct buf *out, const struct history_values *h, unsigned columns,
                         bool blocks)
{
    draw_charts(out, h, columns, blocks, /* is_forecast= */ true);
}

/* ---- as a table ---- */

void chart_print_table(struct buf *out, const struct history_values *h)
{
    buf_printf(out, "%-20s", "TIME");
    for (uint32_t i = 0; i < h->series_n; i++) {
        buf_str(out, "  ");
        term_escape_line(out, h->series[i].series);
    }
    buf_byte(out, '\n');
    for (uint32_t step = 0; step < h->steps; step++) {
        bool any = false;

        for (uint32_t i = 0; i < h->series_n; i++)
            any = any || (step < h->series[i].values_n && h->series[i].values[step]);
        if (!any)
            continue;
        buf_printf(out, "%.19sZ", rfc3339_text(h->from_ms + (int64_t)step * h->step_ms).s);
        for (uint32_t i = 0; i < h->series_n; i++) {
            const struct history_values_series *s = &h->series[i];
            struct buf value = {0};

            if (step < s->values_n && s->values[step])
                chart_print_value(&value, s->unit, s->values[step] - 1);
            buf_printf(out, "  %*s", (int)term_escape_width(s->series),
                       value.len ? buf_cstr(&value) : "-");
            buf_deinit(&value);
        }
        buf_byte(out, '\n');
    }
}
