#ifndef KITH_CONTROL_SCHEDULE_H
#define KITH_CONTROL_SCHEDULE_H
/*
 * When a job is due: a pure function of its specification, its time zone and the time. Times are milliseconds since
 * 1970.
 */
#include "core/wire/gen/service.h"
#include "lib/calendar/tz.h"

struct schedule {
    int64_t due_ms;  /* the last time that has come, after `after_ms`; 0: none */
    int64_t next_ms; /* the first one to come; INT64_MAX: none, or it has no times */
};

/* `first_ms`: what `every` counts from. The specification is one that schedule_problem() has nothing to say to. */
void schedule_look(const struct job_spec *job, const struct tz *tz, int64_t first_ms,
                   int64_t after_ms, int64_t now_ms, struct schedule *ret);

/* What is wrong with it, for people; NULL: nothing. */
const char *schedule_problem(const struct job_spec *job);

#endif
