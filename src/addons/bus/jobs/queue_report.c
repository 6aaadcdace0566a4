#include "addons/bus/jobs/queue_report.h"

#include "addons/bus/jobs/queue_stream.h"
#include "core/wire/handlers.h"

json_t *queue_report_new(void)
{
    return json_pack("{s:{}}", "queues");
}

void queue_report_add(json_t *report, const struct reported_queue *q)
{
    json_object_set_new(json_object_get(report, "queues"), q->name,
                        json_pack("{s:i, s:b, s:I, s:I}", "status", (int)q->status, "exported",
                                  q->is_exported, "oldest_ms", (json_int_t)q->oldest_ms, "kept_ms",
                                  (json_int_t)q->kept_ms));
}

enum queue_status queue_report_status(const json_t *report, const char *name)
{
    const json_t *queue = json_object_get(json_object_get(report, "queues"), name);

    return (enum queue_status)json_integer_value(json_object_get(queue, "status"));
}

struct result_horizon queue_report_horizon(json_t *report, struct bytes owner, int64_t now_ms)
{
    struct arena mem = {0};
    json_t *queues = json_object_get(report, "queues"), *queue;
    const json_t *results = json_object_get(queues, queue_stream_results_name(owner, &mem));
    int64_t kept_ms = json_integer_value(json_object_get(results, "kept_ms"));
    struct result_horizon ret = {
        .kept_since_ms = report ? now_ms - (results ? kept_ms : RESULT_RETENTION / KITH_MS) : 0};
    const char *name;

    arena_deinit(&mem);
    json_object_foreach(queues, name, queue)
    {
        int64_t oldest_ms = json_integer_value(json_object_get(queue, "oldest_ms"));
        bool is_own = bytes_starts(bytes_str(name), owner) && name[owner.len] == HANDLER_SEPARATOR;

        if (oldest_ms && (is_own || json_is_true(json_object_get(queue, "exported"))) &&
            (!ret.oldest_job_ms || oldest_ms < ret.oldest_job_ms))
            ret.oldest_job_ms = oldest_ms;
    }
    return ret;
}
