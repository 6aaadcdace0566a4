#include "core/control/alerts/alert_text.h"

#include "core/wire/text.h"
#include "lib/base/duration.h"

#include <string.h>

#define SUBJECT_PLACEHOLDER "{subject}"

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

struct bytes alert_text_subject(struct bytes series, struct bytes host, struct arena *mem)
{
    struct bytes subject = strip_last_part(series);
    const uint8_t *slash = subject.len ? memchr(subject.data, '/', subject.len) : NULL;

    if (!slash)
        return wire_text_sanitize(mem, host, ALERT_ROW_SUBJECT_MAX);
    subject = bytes_of(slash + 1, subject.len - (size_t)(slash + 1 - subject.data));
    return wire_text_sanitize(mem, subject, ALERT_ROW_SUBJECT_MAX);
}

/* Prints one decimal place, unless it is 0. */
static void print_tenths(struct buf *out, uint64_t thousandths, const char *unit)
{
    uint64_t tenths = thousandths / 100;

    if (tenths % 10)
        buf_printf(out, "%llu.%llu%s", (unsigned long long)(tenths / 10),
                   (unsigned long long)(tenths % 10), unit);
    else
        buf_printf(out, "%llu%s", (unsigned long long)(tenths / 10), unit);
}

static void print_byte_size(struct buf *out, uint64_t bytes, const char *suffix)
{
    static const char *const units[] = {" B", " KiB", " MiB", " GiB", " TiB"};
    unsigned u = 0;

    while (u < 4 && bytes >= 10240) {
        bytes /= 1024;
        u++;
    }
    if (u < 4 && bytes >= 1024)
        print_tenths(out, bytes * 1000 / 1024, units[u + 1]);
    else
        buf_printf(out, "%llu%s", (unsigned long long)bytes, units[u]);
    buf_str(out, suffix);
}

void alert_text_print_value(struct buf *out, uint64_t value, enum metric_unit unit)
{
    switch (unit) {
    case METRIC_UNIT_COUNT:
        print_tenths(out, value, "");
        return;
    case METRIC_UNIT_PERCENT:
        print_tenths(out, value, " %");
        return;
    case METRIC_UNIT_PER_SECOND:
        print_tenths(out, value, "/s");
        return;
    case METRIC_UNIT_MS:
        if (value / 1000 >= 10000)
            duration_print(out, (kith_time)(value > INT64_MAX ? INT64_MAX : value));
        else
            print_tenths(out, value, " ms");
        return;
    case METRIC_UNIT_BYTES:
        print_byte_size(out, value, "");
        return;
    case METRIC_UNIT_BYTES_PER_SECOND:
        print_byte_size(out, value, "/s");
        return;
    }
}

/* Appends `text`, replacing each {subject}. */
static void expand_template(struct buf *out, struct bytes text, struct bytes subject)
{
    const struct bytes placeholder = bytes_str(SUBJECT_PLACEHOLDER);

    for (size_t i = 0; i < text.len; i++) {
        if (bytes_starts(bytes_of(text.data + i, text.len - i), placeholder)) {
            buf_append(out, subject.data, subject.len);
            i += placeholder.len - 1;
        } else {
            buf_byte(out, text.data[i]);
        }
    }
}

void alert_text_fill(struct alert_row *ret, const struct alert_match *f, struct bytes host,
                     struct arena *mem)
{
    struct buf text = {0}, advice = {0};
    struct bytes metric = last_part_of(f->metric->series);

    ret->rule = f->rule->name;
    ret->series = f->metric->series;
    ret->severity = f->rule->severity;
    ret->subject = alert_text_subject(f->metric->series, host, mem);
    expand_template(&text, f->rule->summary, ret->subject);
    if (text.len)
        buf_str(&text, ": ");
    if (f->metric->why.len) {
        buf_printf(&text, BYTES_FMT ", ", BYTES_ARG(f->metric->why));
    } else if (f->metric->value != METRIC_UNKNOWN) {
        buf_printf(&text, BYTES_FMT " is ", BYTES_ARG(metric));
        alert_text_print_value(&text, f->metric->value, f->metric->unit);
        buf_str(&text, ", ");
    }
    buf_printf(&text, "the rule is " BYTES_FMT, BYTES_ARG(f->rule->condition));
    expand_template(&advice, f->rule->advice, ret->subject);
    ret->text = wire_text_sanitize(mem, buf_bytes(&text), ALERT_ROW_TEXT_MAX);
    ret->advice = wire_text_sanitize(mem, buf_bytes(&advice), ALERT_ROW_ADVICE_MAX);
    buf_deinit(&text);
    buf_deinit(&advice);
}
