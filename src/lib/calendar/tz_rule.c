#include "lib/calendar/tz_rule.h"

#include "lib/base/ascii.h"
#include "lib/calendar/civil.h"

#define HOURS_MAX 167

/* ---- parsing ---- */

struct reader {
    struct bytes rest;
    bool bad;
};

static bool next_is(const struct reader *r, char c)
{
    return r->rest.len && r->rest.data[0] == (uint8_t)c;
}

static bool consume_char(struct reader *r, char c)
{
    if (!next_is(r, c))
        return false;
    r->rest = bytes_of(r->rest.data + 1, r->rest.len - 1);
    return true;
}

static bool is_digit(const struct reader *r)
{
    return r->rest.len && ascii_is_digit(r->rest.data[0]);
}

static uint32_t read_number(struct reader *r, uint32_t max)
{
    uint32_t n = 0;

    r->bad = r->bad || !is_digit(r);
    while (is_digit(r) && n <= max) {
        n = 10 * n + r->rest.data[0] - '0';
        r->rest = bytes_of(r->rest.data + 1, r->rest.len - 1);
    }
    r->bad = r->bad || n > max;
    return n;
}

/* Skips a zone abbreviation, such as CET or <+03>. */
static void skip_name(struct reader *r)
{
    bool quoted = consume_char(r, '<');
    size_t n = 0;

    while (n < r->rest.len &&
           (quoted ? r->rest.data[n] != '>'
                   : (r->rest.data[n] | 0x20) >= 'a' && (r->rest.data[n] | 0x20) <= 'z'))
        n++;
    r->bad = r->bad || n == 0;
    r->rest = bytes_of(r->rest.data + n, r->rest.len - n);
    r->bad = r->bad || (quoted && !consume_char(r, '>'));
}

/* [+-]h[h[h]][:mm[:ss]] */
static int32_t read_time(struct reader *r)
{
    bool minus = consume_char(r, '-');

    if (!minus)
        (void)consume_char(r, '+');
    int32_t s = 3600 * (int32_t)read_number(r, HOURS_MAX);

    if (consume_char(r, ':'))
        s += 60 * (int32_t)read_number(r, 59);
    if (consume_char(r, ':'))
        s += (int32_t)read_number(r, 59);
    return minus ? -s : s;
}

static struct tz_change read_change(struct reader *r)
{
    struct tz_change c = {.kind = 'D', .time_s = 2 * 3600};

    r->bad = r->bad || !consume_char(r, ',');
    if (consume_char(r, 'M')) {
        c.kind = 'M';
        c.month = read_number(r, 12);
        r->bad = r->bad || !consume_char(r, '.');
        c.week = read_number(r, 5);
        r->bad = r->bad || !consume_char(r, '.') || !c.month || !c.week;
        c.day = read_number(r, 6);
    } else if (consume_char(r, 'J')) {
        c.kind = 'J';
        c.day = read_number(r, 365);
        r->bad = r->bad || !c.day;
    } else {
        c.day = read_number(r, 365);
    }
    if (consume_char(r, '/'))
        c.time_s = read_time(r);
    return c;
}

bool tz_rule_parse(struct tz_rule *ret, struct bytes text)
{
    struct reader r = {.rest = text};

    *ret = (struct tz_rule){0};
    skip_name(&r);
    ret->offset_s = ret->dst_offset_s = -read_time(&r);
    if (r.bad || !r.rest.len)
        return !r.bad;
    skip_name(&r);
    ret->dst_offset_s = next_is(&r, ',') ? ret->offset_s + 3600 : -read_time(&r);
    ret->begin = read_change(&r);
    ret->end = read_change(&r);
    return !r.bad && !r.rest.len;
}

/* ---- evaluation ---- */

static bool is_leap(int64_t year)
{
    return civil_to_days((struct civil){year, 3, 1}) - civil_to_days((struct civil){year, 2, 28}) ==
           2;
}

/* Returns the day of the transition in `year`, in days since 1970. */
static int64_t transition_day(const struct tz_change *c, int64_t year)
{
    int64_t first = civil_to_days((struct civil){year, c->kind == 'M' ? c->month : 1, 1});

    if (c->kind == 'D')
        return first + c->day;
    if (c->kind == 'J')
        return first + c->day - 1 + (c->day >= 60 && is_leap(year));
    int64_t day = first + (c->day + 7 - civil_weekday(first)) % 7 + 7 * (c->week - 1);

    while (civil_from_days(day).month != c->month) /* week 5 means the last week */
        day -= 7;
    return day;
}

/* Narrows the span around `now_s` by a transition to `offset_s` at `at_s`. */
static void apply_transition(struct tz_span *span, int64_t now_s, int64_t at_s, int32_t offset_s)
{
    if (at_s > now_s && at_s < span->until_s)
        span->until_s = at_s;
    if (at_s <= now_s && at_s >= span->from_s) {
        span->from_s = at_s;
        span->offset_s = offset_s;
    }
}

struct tz_span tz_rule_span(const struct tz_rule *r, int64_t at_s)
{
    struct tz_span span = {.from_s = INT64_MIN, .until_s = INT64_MAX, .offset_s = r->offset_s};
    int64_t year = civil_from_days(civil_floor_div(at_s, CIVIL_DAY)).year;

    if (r->offset_s == r->dst_offset_s)
        return span;
    for (int64_t y = year - 1; y <= year + 1; y++) {
        apply_transition(&span, at_s,
                         transition_day(&r->begin, y) * CIVIL_DAY + r->begin.time_s - r->offset_s,
                         r->dst_offset_s);
        apply_transition(&span, at_s,
                         transition_day(&r->end, y) * CIVIL_DAY + r->end.time_s - r->dst_offset_s,
                         r->offset_s);
    }
    return span;
}
