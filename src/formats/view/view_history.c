#include "formats/view/view_history.h"

#include "formats/view/rfc3339.h"
#include "formats/view/view_forecast.h"
#include "formats/view/view_yaml.h"
#include "lib/base/ulid.h"

#include <inttypes.h>
#include <string.h>

static bool is_byte_unit(enum metric_unit unit)
{
    return unit == METRIC_UNIT_BYTES || unit == METRIC_UNIT_BYTES_PER_SECOND;
}

void view_print_metric(struct buf *out, enum metric_unit unit, uint64_t value)
{
    uint64_t fraction = value % 1000;
    int digits = 3;

    if (is_byte_unit(unit)) {
        buf_printf(out, "%" PRIu64, value);
        return;
    }
    buf_printf(out, "%" PRIu64, value / 1000);
    if (fraction == 0)
        return;
    for (; fraction % 10 == 0; fraction /= 10)
        digits--;
    buf_printf(out, ".%0*" PRIu64, digits, fraction);
}

/* ---- JSON ---- */

static void write_string(struct buf *out, struct bytes value)
{
    json_t *string =
        value.len ? json_stringn((const char *)value.data, value.len) : json_string("");

    view_json_write(out, string, JSON_ENCODE_ANY);
    json_decref(string);
}

/* Samples are stored as value + 1, and 0 means no sample. */
static void write_values(struct buf *out, const struct history_values_series *s)
{
    buf_str(out, ", \"values\": [");
    for (uint32_t i = 0; i < s->values_n; i++) {
        buf_str(out, i ? ", " : "");
        if (s->values[i] == 0)
            buf_str(out, "null");
        else
            view_print_metric(out, s->unit, s->values[i] - 1);
    }
    buf_byte(out, ']');
}

void view_history_write_json(struct buf *out, const struct history_values *h)
{
    buf_byte(out, '{');
    if (!ulid_is_zero(&h->node)) { /* zero for data from several hosts */
        buf_printf(out, "\"node\": \"%s\", \"node_name\": ", ulid_text(&h->node).s);
        write_string(out, h->node_name);
        buf_str(out, ",\n ");
    }
    if (h->steps)
        buf_printf(out, "\"from_ms\": %" PRId64 ", \"step_ms\": %u, \"steps\": %u,\n ", h->from_ms,
                   h->step_ms, h->steps);
    buf_str(out, "\"series\": [");
    for (uint32_t i = 0; i < h->series_n; i++) {
        buf_str(out, i ? ",\n  {\"series\": " : "\n  {\"series\": ");
        write_string(out, h->series[i].series);
        buf_printf(out, ", \"unit\": \"%s\"", metric_unit_name(h->series[i].unit));
        if (h->steps)
            write_values(out, &h->series[i]);
        if (h->series[i].forecast) {
            buf_str(out, ", \"forecast\": ");
            forecast_write_json(out, h->series[i].unit, h->series[i].forecast);
        }
        if (h->series[i].pattern.len) {
            buf_str(out, ", \"needs\": ");
            if (h->series[i].recommendation)
                view_print_metric(out, h->series[i].unit, h->series[i].recommendation - 1);
            else
                buf_str(out, "null");
            buf_str(out, ", \"course\": ");
            write_string(out, h->series[i].pattern);
        }
        buf_byte(out, '}');
    }
    buf_str(out, "]}\n");
}

/* ---- CSV ---- */

/* RFC 4180: quotes are doubled. */
void view_write_csv_cell(struct buf *out, struct bytes value, bool quoted)
{
    bool formula = value.len && strchr("=+-@\t\r", value.data[0]);

    for (size_t i = 0; i < value.len; i++)
        quoted = quoted || strchr(",\"\r\n", value.data[i]) != NULL;
    if (!quoted && !formula) {
        buf_append(out, value.data, value.len);
        return;
    }
    buf_byte(out, '"');
    if (formula)
        buf_byte(out, '\'');
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] == '"')
            buf_byte(out, '"');
        buf_byte(out, value.data[i]);
    }
    buf_byte(out, '"');
}

/* Omits the fraction, because steps start on whole seconds. */
static void write_time(struct buf *out, int64_t wall_ms)
{
    struct rfc3339 t = rfc3339_text(wall_ms);
    char *dot = strrchr(t.s, '.');

    if (dot)
        *dot = '\0';
    buf_printf(out, "%s%s", t.s, dot ? "Z" : "");
}

static void write_series_names_csv(struct buf *out, const struct history_values *h)
{
    buf_str(out, "series,unit\r\n");
    for (uint32_t i = 0; i < h->series_n; i++) {
        view_write_csv_cell(out, h->series[i].series, /* quoted= */ false);
        buf_printf(out, ",%s\r\n", metric_unit_name(h->series[i].unit));
    }
}

void view_history_write_csv(struct buf *out, const struct history_values *h)
{
    if (!h->steps) {
        write_series_names_csv(out, h);
        return;
    }
    buf_str(out, "time");
    for (uint32_t i = 0; i < h->series_n; i++) {
        buf_byte(out, ',');
        view_write_csv_cell(out, h->series[i].series, /* quoted= */ false);
    }
    for (uint32_t step = 0; step < h->steps; step++) {
        buf_str(out, "\r\n");
        write_time(out, h->from_ms + (int64_t)step * h->step_ms);
        for (uint32_t i = 0; i < h->series_n; i++) {
            const struct history_values_series *s = &h->series[i];

            buf_byte(out, ',');
            if (step < s->values_n && s->values[step])
                view_print_metric(out, s->unit, s->values[step] - 1);
        }
    }
    buf_str(out, "\r\n");
}
