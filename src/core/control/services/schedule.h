#ifndef KITH_CONTROL_SCHEDULE_H
#define KITH_CONTROL_SCHEDULE_H
/*
 * When a job is due: a pure function of its specification, its time zone and the time. Times are milliseconds since
 * 1970.
 */
#include "core/wire/gen/service.h"
#include "lib/calendar/tz.h"

/* As in cron, a backward clock step of less than this repeats no run. A larger step is a correction, after which the
 * schedule follows the new time. */
#define SCHEDULE_CORRECTION_MS (INT64_C(3) * 3600 * 1000)

struct schedule {
    int64_t due_ms;  /* the latest scheduled time in (after_ms, now_ms]; 0 if none */
    int64_t next_ms; /* the next scheduled time; INT64_MAX if none */
};

/* `first_ms` is the origin of an `every` interval. `job` must have passed schedule_validate(). */
void schedule_compute(const struct job_spec *job, const struct tz *tz, int64_t first_ms,
                      int64_t after_ms, int64_t now_ms, struct schedule *ret);

/* Returns an error message for the user, or NULL if the schedule is valid. */
const char *schedule_validate(const struct job_spec *job);

#endif
