#include "lib/calendar/cron.h"

#include "lib/base/ascii.h"
#include "lib/calendar/civil.h"

#define EVERY_HOUR 0xffffffu
/* The next 29 February can be eight years away at the turn of a century. */
#define DAYS_MAX (9 * 366)

/* ---- parsing ---- */

struct field {
    /* The error message; concatenated three-letter names, starting at `low`. */
    const char *error, *names;
    uint32_t low, high;
};

static const struct field fields[] = {
    {"the minute must be 0 to 59", "", 0, 59},
    {"the hour must be 0 to 23", "", 0, 23},
    {"the day of the month must be 1 to 31", "", 1, 31},
    {"the month must be 1 to 12, or jan to dec", "janfebmaraprmayjunjulaugsepoctnovdec", 1, 12},
    {"the day of the week must be 0 to 7, or sun to sat", "sunmontuewedthufrisat", 0, 7},
};

#define FIELDS (sizeof(fields) / sizeof(*fields))

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

/* Consumes the next word. Returns false if there is none. */
static bool consume_word(struct bytes *rest, struct bytes *ret)
{
    while (rest->len && is_blank(rest->data[0]))
        *rest = bytes_of(rest->data + 1, rest->len - 1);
    size_t n = 0;

    while (n < rest->len && !is_blank(rest->data[n]))
        n++;
    *ret = bytes_of(rest->data, n);
    *rest = bytes_of(rest->data + n, rest->len - n);
    return n > 0;
}

static bool consume_char(struct bytes *rest, char c)
{
    if (!rest->len || rest->data[0] != (uint8_t)c)
        return false;
    *rest = bytes_of(rest->data + 1, rest->len - 1);
    return true;
}

static bool is_name(const char *name, struct bytes text)
{
    return text.len >= 3 && (text.data[0] | 0x20) == name[0] && (text.data[1] | 0x20) == name[1] &&
           (text.data[2] | 0x20) == name[2];
}

/* Consumes a number or one of the field's names. Returns false if there is neither. */
static bool consume_value(struct bytes *rest, const struct field *f, uint32_t *ret)
{
    size_t n = 0;

    for (uint32_t i = 0; f->names[3 * i]; i++) {
        if (is_name(f->names + 3 * i, *rest)) {
            *rest = bytes_of(rest->data + 3, rest->len - 3);
            *ret = f->low + i;
            return true;
        }
    }
    for (*ret = 0; n < rest->len && n < 3 && ascii_is_digit(rest->data[n]); n++)
        *ret = 10 * *ret + rest->data[n] - '0';
    *rest = bytes_of(rest->data + n, rest->len - n);
    return n > 0;
}

/* Consumes `*`, `5` or `1-5`, with an optional step such as `/2`. */
static bool consume_range(struct bytes *rest, const struct field *f, uint64_t *bits)
{
    uint32_t from = f->low, to = f->high, step = 1;
    bool any = consume_char(rest, '*');

    if (!any) {
        if (!consume_value(rest, f, &from))
            return false;
        to = from;
        if (consume_char(rest, '-') && !consume_value(rest, f, &to))
            return false;
        if (f->high == 7 && to == 0 && from > 0)
            to = 7; /* fri-sun */
    }
    if (consume_char(rest, '/')) {
        if (!any && from == to)
            to = f->high;
        if (!consume_value(rest, &(struct field){.names = ""}, &step) || !step)
            return false;
    }
    if (from < f->low || to > f->high || from > to)
        return false;
    for (; from <= to; from += step)
        *bits |= UINT64_C(1) << from;
    return true;
}

static bool read_field(struct bytes word, const struct field *f, uint64_t *ret)
{
    *ret = 0;
    do {
        if (!consume_range(&word, f, ret))
            return false;
    } while (consume_char(&word, ','));
    return !word.len;
}

static struct bytes expand_macro(struct bytes text)
{
    static const struct {
        const char *name, *line;
    } names[] = {{"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
                 {"@weekly", "0 0 * * 0"},  {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
                 {"@annually", "0 0 1 1 *"}};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (bytes_equal_str(text, names[i].name))
            return bytes_str(names[i].line);
    }
    return text;
}

const char *cron_parse(struct cron *ret, struct bytes text)
{
    struct bytes rest = expand_macro(text), words[FIELDS], word;
    uint64_t bits[FIELDS];

    if (bytes_starts(rest, bytes_str("@")))
        return "supports only the macros @hourly, @daily, @weekly, @monthly and @yearly";
    for (size_t i = 0; i < FIELDS; i++) {
        if (!consume_word(&rest, &words[i]))
            return "must have five fields: minute, hour, day of the month, month, day of the week";
        if (!read_field(words[i], &fields[i], &bits[i]))
            return fields[i].error;
    }
    if (consume_word(&rest, &word))
        return "must have five fields, without seconds, year or command";
    *ret = (struct cron){.minutes = bits[0],
                         .hours = (uint32_t)bits[1],
                         .days = (uint32_t)bits[2],
                         .months = (uint32_t)bits[3],
                         .weekdays = (uint32_t)((bits[4] | bits[4] >> 7) & 0x7f),
                         .any_day = words[2].data[0] == '*',
                         .any_weekday = words[4].data[0] == '*'};
    return cron_next(ret, /* z= */ NULL, /* after_s= */ 0) == INT64_MAX
               ? "names a day that no year has"
               : NULL;
}

/* ---- evaluation ---- */

static bool matches_day(const struct cron *c, int64_t day)
{
    struct civil date = civil_from_days(day);
    bool in_month = c->days >> date.day & 1, in_week = c->weekdays >> civil_weekday(day) & 1;

    if (!(c->months >> date.month & 1))
        return false;
    return c->any_day || c->any_weekday ? in_month && in_week : in_month || in_week;
}

/* Returns the first matching minute of the day at or after `minute`, or 1440 if there is none. */
static uint32_t next_matching_minute(const struct cron *c, uint32_t minute)
{
    while (minute < 1440 && !((c->hours >> minute / 60 & 1) && (c->minutes >> minute % 60 & 1)))
        minute++;
    return minute;
}

/* Returns the first matching local time at or after `local_s`, or INT64_MAX. */
static int64_t next_local_match(const struct cron *c, int64_t local_s)
{
    int64_t minutes = -civil_floor_div(-local_s, 60), day = civil_floor_div(minutes, 1440);
    uint32_t minute = (uint32_t)(minutes - 1440 * day);

    for (int64_t last = day + DAYS_MAX; day < last; day++, minute = 0) {
        if (matches_day(c, day) && (minute = next_matching_minute(c, minute)) < 1440)
            return day * CIVIL_DAY + minute * 60;
    }
    return INT64_MAX;
}

/* Returns the next instant at which the local clock shows a matching time, including repeated times. */
static int64_t next_elapsed(const struct cron *c, const struct tz *z, int64_t from_s)
{
    for (;;) {
        struct tz_span span = tz_span(z, from_s);
        int64_t local_s = next_local_match(c, from_s + span.offset_s);

        if (local_s == INT64_MAX || local_s - span.offset_s < span.until_s)
            return local_s == INT64_MAX ? INT64_MAX : local_s - span.offset_s;
        from_s = span.until_s;
    }
}

int64_t cron_next(const struct cron *c, const struct tz *z, int64_t after_s)
{
    if (c->hours == EVERY_HOUR)
        return next_elapsed(c, z, after_s + 1);
    int64_t local_s = next_local_match(c, after_s + tz_span(z, after_s).offset_s);

    while (local_s != INT64_MAX && tz_local_to_utc(z, local_s) <= after_s)
        /* Already past, or the second occurrence of a repeated time. */
        local_s = next_local_match(c, local_s + 60);
    return local_s == INT64_MAX ? INT64_MAX : tz_local_to_utc(z, local_s);
}
