#include "daemon/logs/log_encoding.h"

#include "core/wire/text.h"
#include "daemon/telemetry/otlp.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_logs.h"

#include <string.h>
#include <syslog.h>
#include <time.h>

/* Kith has no enterprise number; this is the example number of RFC 5612. */
#define SYSLOG_SD_ID    "kith@32473"
#define SYSLOG_HOST_MAX 255
#define SYSLOG_APP_MAX  48
#define SYSLOG_PART_END " partial=\"true\"] "

struct line {
    const struct log_group *group;
    const struct log_record *record;
    const struct effect_telemetry *config;
    struct bytes text;
    bool partial; /* the next record of its stream continues it */
};

/* *scratch holds the text of a gap. */
static struct line line_of(const struct log_group *g, const struct log_record *r,
                           const struct effect_telemetry *config, struct buf *scratch)
{
    struct line l = {g, r, config, view_log_line(r), false};

    if (r->gap) {
        buf_reset(scratch);
        view_log_describe_gap(scratch, r);
        l.text = buf_bytes(scratch);
        return l;
    }
    l.partial = l.text.len == r->text.len;
    if (!l.partial && l.text.len && l.text.data[l.text.len - 1] == '\r')
        l.text.len--;
    return l;
}

static int priority_of(const struct line *l)
{
    return l->record->stream == LOG_STREAM_STDERR ? LOG_ERR
           : l->record->stream == LOG_STREAM_KITH ? LOG_WARNING
                                                  : LOG_INFO;
}

static void end_message(struct log_messages *out)
{
    buf_append(&out->ends, &out->data.len, sizeof(out->data.len));
}

void log_messages_deinit(struct log_messages *m)
{
    buf_deinit(&m->data);
    buf_deinit(&m->ends);
}

/* ---- syslog ---- */

/* A field of the header is printable ASCII without spaces. */
static void put_syslog_word(struct buf *out, struct bytes word, size_t max)
{
    for (size_t i = 0; i < word.len && i < max; i++)
        buf_byte(out, word.data[i] > ' ' && word.data[i] <= '~' ? word.data[i] : '_');
    if (!word.len)
        buf_byte(out, '-');
}

static void put_syslog_param(struct buf *out, const char *name, struct bytes value)
{
    if (!value.len)
        return;
    buf_printf(out, " %s=\"", name);
    for (size_t i = 0; i < value.len; i++) {
        if (strchr("\"\\]", value.data[i]))
            buf_byte(out, '\\');
        buf_byte(out, value.data[i]);
    }
    buf_byte(out, '"');
}

static void put_local_header(struct buf *out, const struct line *l)
{
    time_t seconds = (time_t)(l->record->time_ms / 1000);
    char stamp[sizeof("Jan  2 15:04:05")] = "";
    struct tm local;

    if (localtime_r(&seconds, &local))
        (void)strftime(stamp, sizeof(stamp), "%b %e %T", &local);
    buf_printf(out, "%s ", stamp);
    put_syslog_word(out, l->group->source.service, SYSLOG_APP_MAX);
    buf_str(out, ": ");
}

static void put_network_header(struct buf *out, const struct line *l)
{
    buf_printf(out, "1 %s ", rfc3339_text(l->record->time_ms).s);
    put_syslog_word(out, l->config->host, SYSLOG_HOST_MAX);
    buf_byte(out, ' ');
    put_syslog_word(out, l->group->source.service, SYSLOG_APP_MAX);
    buf_printf(out, " %s %s ", ulid_text(&l->group->instance).s,
               log_stream_name(l->record->stream));
}

/* Writes the header and the structured data, without the closing bracket. */
static void put_syslog_header(struct buf *out, enum log_framing framing, const struct line *l)
{
    buf_printf(out, "<%d>", LOG_DAEMON | priority_of(l));
    if (framing == LOG_FRAMING_LOCAL)
        put_local_header(out, l);
    else
        put_network_header(out, l);
    buf_str(out, "[" SYSLOG_SD_ID);
    put_syslog_param(out, "stack", l->group->source.stack);
    put_syslog_param(out, "service", l->group->source.service);
    put_syslog_param(out, "slot", l->group->source.slot);
    put_syslog_param(out, "instance", bytes_str(ulid_text(&l->group->instance).s));
    put_syslog_param(out, "host", l->config->host);
}

static void put_syslog_messages(struct log_messages *out, enum log_framing framing,
                                const struct line *l)
{
    struct buf header = {0}, escaped = {0};

    put_syslog_header(&header, framing, l);
    term_escape_lines(&escaped, l->text);
    size_t max_len = LOG_SYSLOG_BYTES - header.len - strlen(SYSLOG_PART_END "\n");

    for (struct bytes rest = buf_bytes(&escaped);;) {
        struct bytes part = wire_text_clip(rest, max_len);
        const char *end = l->partial || part.len < rest.len ? SYSLOG_PART_END : "] ";

        if (framing == LOG_FRAMING_TCP)
            buf_printf(&out->data, "%zu ", header.len + strlen(end) + part.len + 1);
        buf_append(&out->data, header.data, header.len);
        buf_str(&out->data, end);
        buf_append(&out->data, part.data, part.len);
        /* Receivers strip the newline. It separates messages on a local stream, and makes an HTTP server at a
         * mistyped port respond, which reveals the mistake. */
        buf_byte(&out->data, '\n');
        end_message(out);
        if (part.len == rest.len)
            break;
        rest = bytes_of(rest.data + part.len, rest.len - part.len);
    }
    buf_deinit(&header);
    buf_deinit(&escaped);
}

/* ---- journald ---- */

/* Uses the binary form, so that a value cannot inject another field. */
static void put_journal_field(struct buf *out, const char *name, struct bytes value)
{
    buf_printf(out, "%s\n", name);
    for (unsigned shift = 0; shift < 64; shift += 8)
        buf_byte(out, (uint8_t)((uint64_t)value.len >> shift));
    buf_append(out, value.data, value.len);
    buf_byte(out, '\n');
}

static void put_journal_message(struct log_messages *out, const struct line *l)
{
    const struct run_source *source = &l->group->source;

    put_journal_field(&out->data, "MESSAGE", l->text);
    put_journal_field(&out->data, "SYSLOG_IDENTIFIER", source->service);
    put_journal_field(&out->data, "KITH_SERVICE", source->service);
    if (source->stack.len)
        put_journal_field(&out->data, "KITH_STACK", source->stack);
    put_journal_field(&out->data, "KITH_SLOT", source->slot);
    put_journal_field(&out->data, "KITH_HOST", l->config->host);
    buf_printf(&out->data, "PRIORITY=%d\nKITH_INSTANCE=%s\nKITH_STREAM=%s\nKITH_TIME=%s\n%s",
               priority_of(l), ulid_text(&l->group->instance).s, log_stream_name(l->record->stream),
               rfc3339_text(l->record->time_ms).s, l->partial ? "KITH_PARTIAL=true\n" : "");
    end_message(out);
}

void log_encode_messages(struct log_messages *out, enum log_framing framing,
                         const struct log_batch *batch, const struct effect_telemetry *config)
{
    struct buf scratch = {0};

    for (const struct log_group *g = batch->groups; g < batch->groups + batch->count; g++) {
        for (uint32_t i = 0; i < g->count; i++) {
            struct line l = line_of(g, &g->records[i], config, &scratch);

            if (framing == LOG_FRAMING_JOURNAL)
                put_journal_message(out, &l);
            else
                put_syslog_messages(out, framing, &l);
        }
    }
    buf_deinit(&scratch);
}

/* ---- OTLP ---- */

/* Field numbers of LogRecord and AnyValue. */
enum {
    RECORD_TIME = 1,
    RECORD_SEVERITY = 2,
    RECORD_BODY = 5,
    RECORD_ATTRIBUTES = 6,
    RECORD_OBSERVED = 11
};
enum { BODY_STRING = 1 };

#define SEVERITY_WARN 13

static void put_otlp_record(struct buf *out, const struct line *l, int64_t wall_ms)
{
    const struct log_record *r = l->record;
    size_t record = protobuf_begin(out, OTLP_ITEM);

    otlp_time(out, RECORD_TIME, r->time_ms * KITH_MS);
    otlp_time(out, RECORD_OBSERVED, wall_ms * KITH_MS);
    /* For other lines the stream does not imply a severity, so backends derive it from the text. */
    if (r->stream == LOG_STREAM_KITH)
        protobuf_varint(out, RECORD_SEVERITY, SEVERITY_WARN);
    size_t body = protobuf_begin(out, RECORD_BODY);

    protobuf_string(out, BODY_STRING, l->text);
    protobuf_end(out, body);
    otlp_string(out, RECORD_ATTRIBUTES, "log.iostream", bytes_str(log_stream_name(r->stream)));
    otlp_int(out, RECORD_ATTRIBUTES, "kith.log.offset", (int64_t)r->offset);
    if (l->partial)
        otlp_string(out, RECORD_ATTRIBUTES, "kith.log.partial", bytes_str("true"));
    protobuf_end(out, record);
}

static void put_otlp_resource(struct buf *out, const struct log_group *g,
                              const struct effect_telemetry *config)
{
    const uint32_t field = OTLP_RESOURCE_ATTRIBUTES;

    otlp_string(out, field, "service.name", g->source.service);
    if (g->source.stack.len)
        otlp_string(out, field, "service.namespace", g->source.stack);
    otlp_string(out, field, "service.instance.id", bytes_str(ulid_text(&g->instance).s));
    otlp_string(out, field, "kith.slot", g->source.slot);
    otlp_host_attributes(out, config);
}

void log_encode_otlp(struct buf *out, const struct log_batch *batch,
                     const struct effect_telemetry *config, int64_t wall_ms)
{
    struct buf scratch = {0};

    for (const struct log_group *g = batch->groups; g < batch->groups + batch->count; g++) {
        struct otlp_group group = otlp_group_begin(out);

        put_otlp_resource(out, g, config);
        otlp_begin_items(out, &group, config);
        for (uint32_t i = 0; i < g->count; i++) {
            struct line l = line_of(g, &g->records[i], config, &scratch);

            put_otlp_record(out, &l, wall_ms);
        }
        otlp_group_end(out, &group);
    }
    buf_deinit(&scratch);
}
