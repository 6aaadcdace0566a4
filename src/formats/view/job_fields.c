#include "formats/view/job_fields.h"

#include "core/wire/gen/client.h"
#include "lib/base/duration.h"

const char *job_result(const struct job_info *j)
{
    if (ulid_is_zero(&j->id))
        return NULL;
    if (j->lost)
        return "lost";
    if (j->ended_ms)
        return j->exit_status == 0 ? "ok" : "failed";
    if (j->state == INSTANCE_STATE_PENDING)
        return "waits";
    return j->state == INSTANCE_STATE_STOPPED || j->state == INSTANCE_STATE_FAILED ? "stopped"
                                                                                   : "runs";
}

static json_t *make_schedule(const void *item)
{
    const struct job_spec *job = &((const struct job_info *)item)->job;
    struct buf text = {0};

    if (job->kind == JOB_KIND_CRON)
        buf_printf(&text, BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(job->cron), job->zone.len ? " " : "",
                   BYTES_ARG(job->zone));
    else if (job->kind == JOB_KIND_EVERY)
        buf_str(&text, "every ");
    else
        buf_str(&text, job->kind == JOB_KIND_ONCE ? "once" : "manual");
    if (job->kind == JOB_KIND_EVERY)
        duration_print_ms(&text, job->interval_ms);
    json_t *ret = json_stringn((const char *)text.data, text.len);

    buf_deinit(&text);
    return ret;
}

static json_t *make_result(const void *item)
{
    const char *text = job_result(item);

    return text ? json_string(text) : json_null();
}

static json_t *make_exit_status(const void *item)
{
    const struct job_info *j = item;

    return j->ended_ms && j->exit_status != INT64_MIN ? json_integer((json_int_t)j->exit_status)
                                                      : json_null();
}

static json_t *make_run_id(const void *item)
{
    const struct job_info *j = item;

    return ulid_is_zero(&j->id) ? json_null() : json_string(ulid_text(&j->id).s);
}

static json_t *make_host(const void *item)
{
    const struct job_info *j = item;

    return ulid_is_zero(&j->id) ? json_null() : column_text_or_id(j->node_name, &j->node);
}

static const struct column job_items[] = {
    {.name = "service", .title = "JOB", .field = "service"},
    {.name = "when", .title = "WHEN", .as = COLUMN_COMPUTED, .make = make_schedule},
    {.name = "desired", .title = "DESIRED", .wide = true, .field = "desired"},
    {.name = "next", .title = "NEXT", .field = "next_ms", .as = COLUMN_TIME},
    {.name = "last", .title = "LAST", .field = "run_ms", .as = COLUMN_TIME},
    {.name = "result", .title = "RESULT", .as = COLUMN_COMPUTED, .make = make_result},
    {.name = "exit_status", .title = "STATUS", .as = COLUMN_COMPUTED, .make = make_exit_status},
    {.name = "host", .title = "HOST", .as = COLUMN_COMPUTED, .make = make_host},
    {.name = "started", .title = "STARTED", .wide = true, .field = "started_ms", .as = COLUMN_TIME},
    {.name = "ended", .title = "ENDED", .wide = true, .field = "ended_ms", .as = COLUMN_TIME},
    {.name = "id", .title = "RUN", .as = COLUMN_COMPUTED, .make = make_run_id},
    {.name = "reason", .title = "REASON", .wide = true, .field = "reason"},
};
COLUMNS(job, job_info);

static const struct column job_started_items[] = {
    {.name = "id", .field = "id"},
    {.name = "service", .field = "service"},
};
COLUMNS(job_started, job_started);
