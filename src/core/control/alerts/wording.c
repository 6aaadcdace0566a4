#include "core/control/alerts/wording.h"

#include "core/wire/text.h"
#include "lib/base/duration.h"

#include <string.h>

#define SUBJECT "{subject}"

static struct bytes strip_last_part(struct bytes series)
{
    while (series.len && series.data[series.len - 1] != '/')
        series.len--;
    series.len -= series.len > 0;
    return series;
}

static struct bytes last_part_of(struct bytes series)
{
    struct bytes rest = strip_last_part(series);
    size_t skip = rest.len ? rest.len + 1 : 0;

    return bytes_of(series.data + skip, series.len - skip);
}

struct bytes wording_subject(struct bytes series, struct bytes host, struct arena *mem)
{
    struct bytes subject = strip_last_part(series);
    const uint8_t *slash = subject.len ? memchr(subject.data, '/', subject.len) : NULL;

    if (!slash)
        return wire_text_sanitize(mem, host, ALERT_ROW_SUBJECT_MAX);
    subject = bytes_of(slash + 1, subject.len - (size_t)(slash + 1 - subject.data));
    return wire_text_sanitize(mem, subject, ALERT_ROW_SUBJECT_MAX);
}

/* Prints one decimal place, unless it is 0. */
static void put_tenths(struct buf *out, uint64_t thousandths, const char *unit)
{
    uint64_t tenths = thousandths / 100;

    if (tenths % 10)
        buf_printf(out, "%llu.%llu%s", (unsigned long long)(tenths / 10),
                   (unsigned long long)(tenths % 10), unit);
    else
        buf_printf(out, "%llu%s", (unsigned long long)(tenths / 10), unit);
}

static void put_bytes(struct buf *out, uint64_t bytes, const char *suffix)
{
    static const char *const units[] = {" B", " KiB", " MiB", " GiB", " TiB"};
    unsigned u = 0;

    while (u < 4 && bytes >= 10240) {
        bytes /= 1024;
        u++;
    }
    if (u < 4 && bytes >= 1024)
        put_tenths(out, bytes * 1000 / 1024, units[u + 1]);
    else
        buf_printf(out, "%llu%s", (unsigned long long)bytes, units[u]);
    buf_str(out, suffix);
}

void wording_print_value(struct buf *out, uint64_t value, enum figure_unit unit)
{
    switch (unit) {
    case FIGURE_UNIT_COUNT:
        put_tenths(out, value, "");
        return;
    case FIGURE_UNIT_PERCENT:
        put_tenths(out, value, " %");
        return;
    case FIGURE_UNIT_PER_SECOND:
        put_tenths(out, value, "/s");
        return;
    case FIGURE_UNIT_MS:
        if (value / 1000 >= 10000)
            duration_print(out, (kith_time)(value > INT64_MAX ? INT64_MAX : value));
        else
            put_tenths(out, value, " ms");
        return;
    case FIGURE_UNIT_BYTES:
        put_bytes(out, value, "");
        return;
    case FIGURE_UNIT_BYTES_PER_SECOND:
        put_bytes(out, value, "/s");
        return;
    }
}

/* Appends `text`, replacing each {subject}. */
static void put_text(struct buf *out, struct bytes text, struct bytes subject)
{
    const struct bytes placeholder = bytes_str(SUBJECT);

    for (size_t i = 0; i < text.len; i++) {
        if (bytes_starts(bytes_of(text.data + i, text.len - i), placeholder)) {
            buf_append(out, subject.data, subject.len);
            i += placeholder.len - 1;
        } else {
            buf_byte(out, text.data[i]);
        }
    }
}

void wording_fill(struct alert_row *ret, const struct finding *f, struct bytes host,
                  struct arena *mem)
{
    struct buf text = {0}, advice = {0};
    struct bytes metric = last_part_of(f->metric->series);

    ret->rule = f->rule->name;
    ret->series = f->metric->series;
    ret->severity = f->rule->severity;
    ret->subject = wording_subject(f->metric->series, host, mem);
    put_text(&text, f->rule->says, ret->subject);
    if (text.len)
        buf_str(&text, ": ");
    if (f->metric->why.len) {
        buf_printf(&text, BYTES_FMT ", ", BYTES_ARG(f->metric->why));
    } else if (f->metric->value != METRIC_UNKNOWN) {
        buf_printf(&text, BYTES_FMT " is ", BYTES_ARG(metric));
        wording_print_value(&text, f->metric->value, f->metric->unit);
        buf_str(&text, ", ");
    }
    buf_printf(&text, "the rule is " BYTES_FMT, BYTES_ARG(f->rule->when));
    put_text(&advice, f->rule->advice, ret->subject);
    ret->text = wire_text_sanitize(mem, buf_bytes(&text), ALERT_ROW_TEXT_MAX);
    ret->advice = wire_text_sanitize(mem, buf_bytes(&advice), ALERT_ROW_ADVICE_MAX);
    buf_deinit(&text);
    buf_deinit(&advice);
}
