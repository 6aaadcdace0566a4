#include "formats/view/telemetry_fields.h"

#include "core/wire/telemetry_rules.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_table.h"
#include "lib/base/duration.h"

static const struct column settings_items[] = {
    {.name = "endpoint", .field = "endpoint"},
    {.name = "logs_endpoint", .field = "logs_endpoint"},
    {.name = "metrics_endpoint", .field = "metrics_endpoint"},
    {.name = "traces_endpoint", .field = "traces_endpoint"},
    {.name = "headers", .field = "headers", .as = COLUMN_MAP},
    {.name = "secret_headers", .field = "secret_headers", .as = COLUMN_MAP},
    {.name = "ca_certificates", .field = "ca_certificates"},
    {.name = "logs", .field = "logs"},
    {.name = "syslog", .field = "syslog"},
    {.name = "metrics_interval_ms", .field = "metrics_interval_ms"},
    {.name = "traces", .field = "traces"},
    {.name = "sample_ppm", .field = "sample_ppm"},
};
static COLUMNS(settings, telemetry_settings);

static const struct column export_items[] = {
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "sink", .title = "SINK", .field = "sink"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "sent", .title = "SENT", .field = "sent"},
    {.name = "dropped", .title = "DROPPED", .field = "dropped"},
    {.name = "reported", .title = "REPORTED", .field = "reported_ms", .as = COLUMN_TIME},
    {.name = "failing_since",
     .title = "FAILING SINCE",
     .field = "failing_ms",
     .as = COLUMN_TIME,
     .optional = true},
    {.name = "error", .title = "LAST ERROR", .field = "error", .optional = true},
};
static COLUMNS(export, export_info);

static json_t *settings_object(const void *item)
{
    return columns_to_json(&settings_columns, &((const struct telemetry_info *)item)->settings);
}

static const struct column telemetry_items[] = {
    {.name = "settings", .as = COLUMN_COMPUTED, .make = settings_object},
    {.name = "exports", .field = "exports", .as = COLUMN_ROWS, .rows = &export_columns},
    {.name = "more", .field = "more"},
};
COLUMNS(telemetry, telemetry_info);

/* ---- text output ---- */

static void print_setting(struct buf *out, const char *name, struct buf *text)
{
    buf_printf(out, "%-9s", name);
    term_escape_line(out, text->len ? buf_bytes(text) : bytes_str("off"));
    buf_byte(out, '\n');
    buf_reset(text);
}

static void describe_logs(struct buf *text, const struct telemetry_settings *s)
{
    for (uint32_t i = 0; i < s->logs_n; i++) {
        buf_printf(text, "%s" BYTES_FMT, i ? ", " : "", BYTES_ARG(s->logs[i]));
        if (bytes_equal_str(s->logs[i], "syslog") && s->syslog.len) {
            buf_printf(text, " to " BYTES_FMT, BYTES_ARG(s->syslog));
        } else if (bytes_equal_str(s->logs[i], "otlp")) {
            buf_str(text, " to ");
            (void)telemetry_rules_print_url(text, s, TELEMETRY_SINK_OTLP_LOGS);
        }
    }
}

static void describe_headers(struct buf *text, const struct telemetry_settings *s)
{
    for (uint32_t i = 0; i < s->headers_n; i++)
        buf_printf(text, "%s" BYTES_FMT ": " BYTES_FMT, text->len ? ", " : "",
                   BYTES_ARG(s->headers[i].key), BYTES_ARG(s->headers[i].value));
    for (uint32_t i = 0; i < s->secret_headers_n; i++)
        buf_printf(text, "%s" BYTES_FMT " from the secret " BYTES_FMT, text->len ? ", " : "",
                   BYTES_ARG(s->secret_headers[i].key), BYTES_ARG(s->secret_headers[i].value));
}

static void print_settings(struct buf *out, const struct telemetry_settings *s)
{
    struct buf text = {0};

    describe_logs(&text, s);
    print_setting(out, "logs", &text);
    if (s->metrics_interval_ms) {
        buf_str(&text, "every ");
        duration_print_ms(&text, s->metrics_interval_ms);
        buf_str(&text, " to ");
        (void)telemetry_rules_print_url(&text, s, TELEMETRY_SINK_OTLP_METRICS);
    }
    print_setting(out, "metrics", &text);
    if (s->traces) {
        buf_printf(&text, "%g %% of new traces to ", s->sample_ppm / 1e4);
        (void)telemetry_rules_print_url(&text, s, TELEMETRY_SINK_OTLP_TRACES);
    }
    print_setting(out, "traces", &text);
    describe_headers(&text, s);
    if (text.len)
        print_setting(out, "headers", &text);
    if (s->ca_certificates.len)
        buf_printf(out, "%-9sonly the certificate of --ca-cert is trusted\n", "tls");
    buf_deinit(&text);
}

void telemetry_fields_print(struct buf *out, const struct telemetry_info *info, bool colours)
{
    print_settings(out, &info->settings);
    if (!info->exports_n)
        return;
    buf_byte(out, '\n');
    view_table_print(out, &export_columns,
                     wire_load_list(column_find_field(&telemetry_info_struct, "exports"), info),
                     (struct view_table_style){.titles = true, .colours = colours});
    if (info->omitted)
        buf_printf(out, "and %u more\n", (unsigned)info->omitted);
}
