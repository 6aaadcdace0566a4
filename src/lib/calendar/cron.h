#ifndef KITH_CALENDAR_CRON_H
#define KITH_CALENDAR_CRON_H
/*
 * Computes when a crontab line is due: minute, hour, day of the month, month, day of the week. Source: crontab(5) and
 * cron(8) of Debian 12. If both day fields are restricted, a match of either is enough.
 *
 * When clocks are put forward or back, a schedule that runs every hour follows elapsed time. Any other schedule runs
 * once for each time that the line names: at the first occurrence of a repeated time, and at the moment of the change
 * for a skipped time.
 *
 * Pure: the same line, zone and time give the same result on every host.
 */
#include "lib/calendar/tz.h"

struct cron { /* bit masks; weekday 0 is Sunday */
    uint64_t minutes;
    uint32_t hours, days, months, weekdays;
    bool any_day, any_weekday;
};

/* Returns NULL on success, or a static error message. */
const char *cron_parse(struct cron *ret, struct bytes text);

/* Returns the first due time after `after_s`, in seconds since 1970, or INT64_MAX if there is none within nine
 * years. */
int64_t cron_next(const struct cron *c, const struct tz *z, int64_t after_s);

#endif
