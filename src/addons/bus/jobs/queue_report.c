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
                                  q->is_exported, "oldest_ms", (json_int_t)q->oldest_ms,
                                  "kept_since_ms", (json_int_t)q->kept_since_ms));
    const struct queue_contents *c = &q->contents;
    json_t *queue = json_object_get(json_object_get(report, "queues"), q->name);

    json_object_set_new(queue, "hash", json_integer(result_id_hash_queue(q->name)));
    if (c->is_known)
        json_object_set_new(queue, "contents",
                            json_pack("[I, I, I, I]", (json_int_t)c->jobs, (json_int_t)c->first_seq,
                                      (json_int_t)c->last_seq, (json_int_t)c->delayed));
}

void queue_report_set_exhaustive(json_t *report, kith_time began_us, kith_time ended_us)
{
    json_object_set_new(report, "began_us", json_integer(began_us));
    json_object_set_new(report, "ended_us", json_integer(ended_us));
}

bool queue_report_is_from(const json_t *report, kith_time after_us, kith_time before_us)
{
    const json_t *began = json_object_get(report, "began_us");

    return began && json_integer_value(began) > after_us &&
           json_integer_value(json_object_get(report, "ended_us")) < before_us;
}

static uint64_t read_item(const json_t *array, size_t i)
{
    return (uint64_t)json_integer_value(json_array_get(array, i));
}

struct queue_contents queue_report_contents(json_t *report, uint16_t queue)
{
    struct queue_contents ret = {.is_known = true};
    unsigned matches = 0;
    const char *name;
    const json_t *found;

    json_object_foreach(json_object_get(report, "queues"), name, found)
    {
        const json_t *c = json_object_get(found, "contents");

        if (json_integer_value(json_object_get(found, "hash")) == queue)
            ret = (struct queue_contents){.is_known = ++matches == 1 && c,
                                          .jobs = read_item(c, 0),
                                          .first_seq = read_item(c, 1),
                                          .last_seq = read_item(c, 2),
                                          .delayed = read_item(c, 3)};
    }
    return ret;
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
    /* It does not advance between audits, because a full stream evicts only when results arrive. */
    struct result_horizon ret = {.kept_since_ms =
                                     json_integer_value(json_object_get(results, "kept_since_ms"))};
    const char *name;

    arena_deinit(&mem);
    if (report && !results)
        ret.kept_since_ms = now_ms - RESULT_RETENTION / KITH_MS;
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
