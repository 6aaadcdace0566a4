#include "api/v1/metrics_json.h"

#include "lib/base/json_writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum kind { GAUGE, COUNTER, SAMPLE };

static const struct {
    const char *type, *list;
} kinds[] = {
    [GAUGE] = {"gauge", "Gauges"},
    [COUNTER] = {"counter", "Counters"},
    [SAMPLE] = {"histogram", "Samples"},
};

struct line { /* a sample line: NAME{LABELS} VALUE */
    struct bytes name, labels, value;
};

static struct bytes next_line(struct bytes *rest)
{
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    size_t len = end ? (size_t)(end - rest->data) : rest->len, consumed = len + (end != NULL);
    struct bytes line = bytes_of(rest->data, len);

    *rest = bytes_of(rest->data + consumed, rest->len - consumed);
    return line;
}

/* Returns text.len if the byte does not occur. */
static size_t find_byte(struct bytes text, char c)
{
    const uint8_t *at = text.len ? memchr(text.data, c, text.len) : NULL;

    return at ? (size_t)(at - text.data) : text.len;
}

static struct line read_line(struct bytes text)
{
    size_t space = text.len, name = find_byte(text, '{');

    while (space > 0 && text.data[space - 1] != ' ')
        space--;
    struct line l = {.value = bytes_of(text.data + space, text.len - space)};

    if (name < text.len) /* "} " follows the labels */
        l.labels = bytes_of(text.data + name + 1, space - name - 3);
    else
        name = space - 1;
    l.name = bytes_of(text.data, name);
    return l;
}

/* Converts a="b",c="d". The values are already escaped as JSON requires. */
static void write_labels(struct buf *out, struct bytes labels)
{
    json_name(out, "Labels");
    json_open(out, '{');
    while (labels.len) {
        size_t name = find_byte(labels, '='), end = name + 2;

        while (end < labels.len && labels.data[end] != '"')
            end += labels.data[end] == '\\' ? 2 : 1;
        json_text(out, bytes_of(labels.data, name));
        buf_byte(out, ':');
        buf_append(out, labels.data + name + 1, end - name);
        end += end + 1 < labels.len ? 2 : 1;
        labels = bytes_of(labels.data + end, labels.len - end);
    }
    json_close(out, '}');
}

static void write_value(struct buf *out, const char *name, struct bytes value)
{
    json_name(out, name);
    buf_append(out, value.data, value.len);
}

static void write_integer_part(struct buf *out, const char *name, struct bytes value)
{
    write_value(out, name, bytes_of(value.data, find_byte(value, '.')));
}

static bool strip_suffix(struct bytes *name, const char *end)
{
    size_t len = strlen(end);

    if (name->len <= len || memcmp(name->data + name->len - len, end, len) != 0)
        return false;
    name->len -= len;
    return true;
}

/* Relies on a histogram's _sum preceding its _count. Buckets are omitted. */
static void write_sample(struct buf *out, struct line l, struct bytes *sum)
{
    if (strip_suffix(&l.name, "_sum"))
        *sum = l.value;
    if (!strip_suffix(&l.name, "_count"))
        return;
    double count = strtod((const char *)l.value.data, NULL);
    double all = sum->len ? strtod((const char *)sum->data, NULL) : 0;
    char mean[32];

    snprintf(mean, sizeof(mean), "%.9f", count > 0 ? all / count : 0);
    json_open(out, '{');
    json_put_text(out, "Name", l.name);
    write_value(out, "Count", l.value);
    write_value(out, "Sum", *sum);
    write_value(out, "Mean", bytes_str(mean));
    write_labels(out, l.labels);
    json_close(out, '}');
}

static void write_scalar(struct buf *out, enum kind kind, struct line l)
{
    json_open(out, '{');
    json_put_text(out, "Name", l.name);
    if (kind == GAUGE) {
        write_value(out, "Value", l.value);
    } else {
        write_integer_part(out, "Count", l.value);
        write_value(out, "Sum", l.value);
    }
    write_labels(out, l.labels);
    json_close(out, '}');
}

static void write_list(struct buf *out, enum kind kind, struct bytes text)
{
    bool selected = false;
    struct bytes sum = {0};

    json_name(out, kinds[kind].list);
    json_open(out, '[');
    while (text.len) {
        struct bytes line = next_line(&text);

        if (bytes_starts(line, bytes_str("# TYPE ")))
            selected = strip_suffix(&line, kinds[kind].type) && line.data[line.len - 1] == ' ';
        else if (selected && line.len && line.data[0] != '#' && kind == SAMPLE)
            write_sample(out, read_line(line), &sum);
        else if (selected && line.len && line.data[0] != '#')
            write_scalar(out, kind, read_line(line));
    }
    json_close(out, ']');
}

void metrics_write_json(struct buf *out, struct bytes text, kith_time wall_us)
{
    time_t seconds = wall_us / KITH_SEC;
    char stamp[40] = "";
    struct tm tm;

    if (gmtime_r(&seconds, &tm))
        strftime(stamp, sizeof(stamp), "%Y-%m-%d %H:%M:%S +0000 UTC", &tm);
    json_open(out, '{');
    json_put_string(out, "Timestamp", stamp);
    write_list(out, GAUGE, text);
    json_name(out, "Points");
    json_open(out, '[');
    json_close(out, ']');
    write_list(out, COUNTER, text);
    write_list(out, SAMPLE, text);
    json_close(out, '}');
}
