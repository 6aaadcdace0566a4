#ifndef KITH_CALENDAR_TZ_H
#define KITH_CALENDAR_TZ_H
/*
 * A time zone: its offset from UTC, and the period in which that applies. It is read from a tzdata file of version 2 or
 * later (RFC 9636, "The Time Zone Information Format"), because libc's functions support only one zone per process.
 *
 * Times are seconds since 1970. A local time is what a clock in the zone shows, counted in the same way. NULL is UTC.
 */
#include "lib/base/bytes.h"

#define TZ_FILE_MAX 65536u /* bytes; the longest have 4,000 */

struct tz;

/* Such as Europe/Berlin or Etc/GMT+3: the name of a file of tzdata, and of nothing that is elsewhere. */
bool tz_is_name(struct bytes name);

/* NULL: that is no such file. */
struct tz *tz_new(struct bytes file);
void tz_free(struct tz *z);

struct tz_span { /* from <= time < until */
    int64_t from_s, until_s;
    int32_t offset_s; /* east of UTC */
};

struct tz_span tz_span(const struct tz *z, int64_t at_s);

/* When clocks first show a local time. One that is left out when they are put forward: that very moment. */
int64_t tz_instant(const struct tz *z, int64_t local_s);

#endif
