#ifndef KITH_CALENDAR_TZ_H
#define KITH_CALENDAR_TZ_H
/*
 * A time zone: its offset from UTC, and the period in which that applies. It is read from a tzdata file of version 2 or
 * later (RFC 9636, "The Time Zone Information Format"), because libc's functions support only one zone per process.
 *
 * Times are seconds since 1970. A local time is what a clock in the zone shows, counted in the same way. NULL is UTC.
 */
#include "lib/base/bytes.h"

#define TZ_FILE_MAX 65536u /* bytes; the largest real files have about 4,000 */

struct tz;

/* Returns whether `name` has the form of a zone name, such as Europe/Berlin or Etc/GMT+3. Such a name cannot escape
 * the tzdata directory. */
bool tz_is_name(struct bytes name);

/* Returns NULL if `file` is not a valid TZif file. */
struct tz *tz_new(struct bytes file);
void tz_free(struct tz *z);

struct tz_span { /* from <= time < until */
    int64_t from_s, until_s;
    int32_t offset_s; /* east of UTC */
};

struct tz_span tz_span(const struct tz *z, int64_t at_s);

/* Returns the first instant at which clocks show a local time. For a time that is skipped when clocks go forward,
 * returns the instant of that transition. */
int64_t tz_local_to_utc(const struct tz *z, int64_t local_s);

#endif
