#include "core/control/services/schedule.h"

#include "lib/calendar/cron.h"

#define EVERY_MIN_MS 1000

/* The latest cron time in (after_s, now_s], or INT64_MAX. Searches backwards in doubling steps, then scans forward. */
static int64_t find_last_due(const struct cron *c, const struct tz *tz, int64_t after_s,
                             int64_t now_s)
{
    int64_t last_s = INT64_MAX;

    if (cron_next(c, tz, after_s) > now_s)
        return INT64_MAX;
    for (int64_t back_s = 60; last_s > now_s; back_s *= 2)
        last_s = cron_next(c, tz, now_s - back_s > after_s ? now_s - back_s : after_s);
    for (int64_t s = last_s; s <= now_s; s = cron_next(c, tz, s))
        last_s = s;
    return last_s;
}

static void compute_cron(const struct job_spec *job, const struct tz *tz, int64_t after_ms,
                         int64_t now_ms, struct schedule *ret)
{
    struct cron c;

    if (cron_parse(&c, job->cron))
        return;
    int64_t now_s = now_ms / 1000, next_s = cron_next(&c, tz, now_s);
    int64_t last_s = after_ms < now_ms ? find_last_due(&c, tz, after_ms / 1000, now_s) : INT64_MAX;

    ret->due_ms = last_s == INT64_MAX ? 0 : last_s * 1000;
    ret->next_ms = next_s == INT64_MAX ? INT64_MAX : next_s * 1000;
}

void schedule_compute(const struct job_spec *job, const struct tz *tz, int64_t first_ms,
                      int64_t after_ms, int64_t now_ms, struct schedule *ret)
{
    int64_t every_ms = (int64_t)job->interval_ms;

    *ret = (struct schedule){.next_ms = INT64_MAX};
    if (job->kind == JOB_KIND_EVERY && first_ms - SCHEDULE_CORRECTION_MS > now_ms)
        first_ms %= every_ms;
    if (job->kind == JOB_KIND_CRON) {
        compute_cron(job, tz, after_ms, now_ms, ret);
    } else if (job->kind == JOB_KIND_EVERY && now_ms < first_ms) {
        ret->next_ms = first_ms + every_ms; /* `first_ms` came from a clock that was ahead */
    } else if (job->kind == JOB_KIND_EVERY) {
        int64_t last_ms = now_ms - (now_ms - first_ms) % every_ms;

        ret->due_ms = last_ms > after_ms && last_ms > first_ms ? last_ms : 0;
        ret->next_ms = last_ms + every_ms;
    }
}

const char *schedule_validate(const struct job_spec *job)
{
    struct cron c;

    switch (job->kind) {
    case JOB_KIND_CRON:
        if (job->zone.len && !tz_is_name(job->zone))
            return "a time zone has a name such as Europe/Berlin";
        return cron_parse(&c, job->cron);
    case JOB_KIND_EVERY:
        return job->interval_ms < EVERY_MIN_MS || job->interval_ms > INT32_MAX * UINT64_C(1000)
                   ? "every must be at least 1s"
                   : NULL;
    default:
        return NULL;
    }
}
