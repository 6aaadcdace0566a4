#include "lib/calendar/civil.h"

#include "lib/base/ascii.h"

/* Years start in March here, so that a leap day is the last day. An era of 400 years always has ERA_DAYS days. */
#define ERA_DAYS 146097
#define TO_1970  719468

int64_t civil_floor_div(int64_t a, int64_t b)
{
    return a / b - (a % b < 0);
}

int64_t civil_to_days(struct civil date)
{
    int64_t year = date.year - (date.month <= 2);
    int64_t era = civil_floor_div(year, 400);
    int64_t year_of_era = year - era * 400;
    int64_t month = (date.month + 9) % 12;
    int64_t day_of_year = (153 * month + 2) / 5 + date.day - 1;

    return era * ERA_DAYS + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year -
           TO_1970;
}

struct civil civil_from_days(int64_t days)
{
    int64_t era = civil_floor_div(days + TO_1970, ERA_DAYS);
    int64_t day = days + TO_1970 - era * ERA_DAYS;
    int64_t year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
    int64_t day_of_year = day - (365 * year + year / 4 - year / 100);
    int64_t month = (5 * day_of_year + 2) / 153;
    struct civil date = {.day = (uint32_t)(day_of_year - (153 * month + 2) / 5 + 1),
                         .month = (uint32_t)(month < 10 ? month + 3 : month - 9)};

    date.year = year + era * 400 + (date.month <= 2);
    return date;
}

uint32_t civil_weekday(int64_t days)
{
    return (uint32_t)(days + 4 - 7 * civil_floor_div(days + 4, 7));
}

void civil_print(struct buf *out, int64_t ms)
{
    int64_t seconds = civil_floor_div(ms, 1000), days = civil_floor_div(seconds, CIVIL_DAY);
    unsigned second_of_day = (unsigned)(seconds - days * CIVIL_DAY);
    struct civil date = civil_from_days(days);

    buf_printf(out, "%04lld-%02u-%02u %02u:%02u:%02u UTC", (long long)date.year, date.month,
               date.day, second_of_day / 3600, second_of_day / 60 % 60, second_of_day % 60);
}

/* Reads exactly `digits` digits, then the character `end` unless it is 0. */
static bool read_part(struct bytes t, size_t *at, size_t digits, char end, int64_t *ret)
{
    *ret = 0;
    for (size_t i = 0; i < digits; i++, ++*at) {
        if (*at >= t.len || !ascii_is_digit(t.data[*at]))
            return false;
        *ret = *ret * 10 + (t.data[*at] - '0');
    }
    if (!end)
        return true;
    return *at < t.len && (t.data[(*at)++] | 0x20) == (end | 0x20);
}

/* Accepts Z, an offset such as +01:00, or nothing, which means UTC. */
static bool read_zone(struct bytes t, size_t at, int64_t *ret_min)
{
    int64_t h, m;

    *ret_min = 0;
    if (at == t.len || ((t.data[at] | 0x20) == 'z' && at + 1 == t.len))
        return true;
    int sign = t.data[at] == '+' ? 1 : t.data[at] == '-' ? -1 : 0;

    at++;
    if (!sign || !read_part(t, &at, 2, ':', &h) || !read_part(t, &at, 2, 0, &m) || h > 23 || m > 59)
        return false;
    *ret_min = sign * (h * 60 + m);
    return at == t.len;
}

static bool is_separator(uint8_t c)
{
    return c == 'T' || c == 't' || c == ' ';
}

bool civil_read_time(struct bytes t, int64_t *ret_ms)
{
    int64_t year, month, day, h, m, s, ms = 0, zone;
    size_t at = 0;

    if (!read_part(t, &at, 4, '-', &year) || !read_part(t, &at, 2, '-', &month) ||
        !read_part(t, &at, 2, 0, &day) || at >= t.len || !is_separator(t.data[at++]) ||
        !read_part(t, &at, 2, ':', &h) || !read_part(t, &at, 2, ':', &m) ||
        !read_part(t, &at, 2, 0, &s))
        return false;
    if (at < t.len && t.data[at] == '.') {
        int64_t unit = 100;

        for (at++; at < t.len && ascii_is_digit(t.data[at]); at++, unit /= 10)
            ms += (t.data[at] - '0') * unit;
    }
    if (!read_zone(t, at, &zone) || month < 1 || month > 12 || day < 1 || day > 31 || h > 23 ||
        m > 59 || s > 60)
        return false;
    int64_t days = civil_to_days((struct civil){year, (uint32_t)month, (uint32_t)day});

    *ret_ms = ((days * CIVIL_DAY) + (h * 60 + m - zone) * 60 + s) * 1000 + ms;
    return true;
}
