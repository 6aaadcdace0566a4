#ifndef KITH_CALENDAR_CIVIL_H
#define KITH_CALENDAR_CIVIL_H
/*
 * Converts between Gregorian dates and days since 1970-01-01. Source: H. Hinnant, "chrono-Compatible Low-Level Date
 * Algorithms" (2021).
 */
#include "lib/base/buf.h"

#define CIVIL_DAY 86400

struct civil {
    int64_t year;
    uint32_t month, day; /* 1-based */
};

int64_t civil_to_days(struct civil date);
struct civil civil_from_days(int64_t days);
uint32_t civil_weekday(int64_t days);          /* 0 is Sunday */
int64_t civil_floor_div(int64_t a, int64_t b); /* a / b, rounded down; b > 0 */
/* Prints Unix milliseconds as "2026-12-24 03:00:00 UTC". */
void civil_print(struct buf *out, int64_t ms);
/*
 * Parses an RFC 3339 time into Unix milliseconds. A space may replace the T, and a time without an offset is UTC. Days
 * up to 31 are accepted in every month, and carry over into the next. Returns false if the text is malformed.
 */
bool civil_read_time(struct bytes t, int64_t *ret_ms);

#endif
