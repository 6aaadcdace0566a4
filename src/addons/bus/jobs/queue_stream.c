#include "addons/bus/jobs/queue_stream.h"

#include "addons/bus/wire/bus_names.h"
#include "core/wire/handlers.h"
#include "formats/view/rfc3339.h"
#include "lib/base/rehearsal_names.h"

#include <stdlib.h>
#include <string.h>

#define OWN_MARK          "managed by kith-gateway"
#define NS_PER_US         1000
#define NS_PER_MS         1000000
#define JOBS_MAX          1000000
#define RESULTS_MAX       500000 /* each takes memory in the servers' index of subjects */
#define RESULTS_BYTES_MAX (INT64_C(128) << 20) /* reserved out of a server's 10 GiB */
#define PULLS_MAX         16384                /* one or two for each host */
/* This host may not have heard of a deploy yet. */
#define UNDECLARED_GRACE      (10 * KITH_MIN)
#define SCRATCH_GRACE         (30 * KITH_SEC)
#define SCRATCH_RESULTS_GRACE KITH_HOUR

static json_int_t int_in(const json_t *info, const char *part, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(info, part), name));
}

static const char *text_in(const json_t *info, const char *part, const char *name)
{
    const char *text = json_string_value(json_object_get(json_object_get(info, part), name));

    return text ? text : "";
}

static json_t *base_config(const char *name, const char *subject, int replicas)
{
    return json_pack("{s:s, s:[s], s:s, s:s, s:i}", "name", name, "subjects", subject,
                     "description", OWN_MARK, "storage", "file", "num_replicas", replicas);
}

json_t *queue_stream_config(const char *name, const char *subject, int replicas)
{
    json_t *config = base_config(name, subject, replicas);

    json_object_update_new(config, json_pack("{s:s, s:s, s:i}", "retention", "workqueue", "discard",
                                             "new", "max_msgs", JOBS_MAX));
    return config;
}

const char *queue_stream_results_name(struct bytes owner, struct arena *mem)
{
    char *name = arena_printf(mem, BUS_RESULTS BYTES_FMT, BYTES_ARG(owner));

    for (char *c = name; *c;
         c++) /* The owner service.NAME has a dot, and a stream's name cannot. */
        *c = *c == '.' ? '=' : *c;
    return name;
}

json_t *queue_stream_results_config(struct bytes owner, int replicas)
{
    struct arena mem = {0};
    json_t *config =
        base_config(queue_stream_results_name(owner, &mem),
                    arena_printf(&mem, BUS_RESULT "*." BYTES_FMT, BYTES_ARG(owner)), replicas);

    json_object_update_new(
        config, json_pack("{s:I, s:i, s:I}", "max_age", (json_int_t)RESULT_RETENTION * NS_PER_US,
                          "max_msgs", RESULTS_MAX, "max_bytes", (json_int_t)RESULTS_BYTES_MAX));
    arena_deinit(&mem);
    return config;
}

static json_t *describe_settings(const struct handler_spec *queue)
{
    json_t *backoff = json_array();

    for (uint32_t i = 0; i < queue->backoff_ms_n; i++)
        json_array_append_new(backoff, json_integer(queue->backoff_ms[i]));
    json_t *settings = json_pack(
        "{s:I, s:I, s:o}", "deadline_ms",
        (json_int_t)(queue->deadline_ms ? queue->deadline_ms : HANDLER_DEFAULT_DEADLINE_MS),
        "tries", (json_int_t)(queue->tries ? queue->tries : HANDLER_DEFAULT_TRIES), "backoff_ms",
        backoff);
    char *text = json_dumps(settings, JSON_COMPACT);
    json_t *ret = json_string(text);

    free(text);
    json_decref(settings);
    return ret;
}

/* No limit on unacknowledged jobs, because a job waits for its next try in that state. */
json_t *queue_stream_consumer_config(const struct handler_spec *queue)
{
    return json_pack("{s:s, s:s, s:I, s:i, s:i, s:o*}", "durable_name", BUS_WORKERS, "ack_policy",
                     "explicit", "ack_wait", (json_int_t)JOB_LEASE * NS_PER_US, "max_ack_pending",
                     -1, "max_waiting", PULLS_MAX, "description",
                     queue ? describe_settings(queue) : NULL);
}

bool queue_stream_is_own(const json_t *info)
{
    return strcmp(text_in(info, "config", "description"), OWN_MARK) == 0;
}

json_t *queue_stream_declared_settings(const json_t *info)
{
    json_t *settings = json_loads(text_in(info, "config", "description"), 0, NULL);
    json_int_t number;
    json_t *list;

    if (settings && json_unpack(settings, "{s:I, s:I, s:o!}", "deadline_ms", &number, "tries",
                                &number, "backoff_ms", &list) == 0)
        return settings;
    json_decref(settings);
    return NULL;
}

struct queue_state queue_stream_read_state(const json_t *info)
{
    struct queue_state ret = {.jobs = (uint64_t)int_in(info, "state", "messages"),
                              .first_seq = (uint64_t)int_in(info, "state", "first_seq"),
                              .last_seq = (uint64_t)int_in(info, "state", "last_seq")};

    /* An unknown time counts as long ago. */
    if (ret.jobs &&
        (!rfc3339_read(text_in(info, "state", "first_ts"), &ret.oldest_ms) || ret.oldest_ms < 1))
        ret.oldest_ms = 1;
    return ret;
}

static bool is_nearly_full(const json_t *info, const char *used, const char *limit)
{
    json_int_t max = int_in(info, "config", limit);

    return max > 0 && int_in(info, "state", used) >= max - max / 100;
}

int64_t queue_stream_results_kept_since_ms(const json_t *info, int64_t now_ms)
{
    if (is_nearly_full(info, "bytes", "max_bytes") || is_nearly_full(info, "messages", "max_msgs"))
        return queue_stream_read_state(info).oldest_ms;
    return now_ms - int_in(info, "config", "max_age") / NS_PER_MS;
}

bool queue_stream_results_are_obsolete(const char *name, uint64_t results, kith_time quiet_us)
{
    if (rehearsal_name_matches(bytes_str(name + strlen(BUS_RESULTS))))
        return quiet_us >= SCRATCH_RESULTS_GRACE;
    return !results && quiet_us >= UNDECLARED_GRACE;
}

bool queue_stream_is_obsolete(const char *name, uint64_t jobs, kith_time undeclared_us)
{
    const char *separator = strchr(name, HANDLER_SEPARATOR);

    if (!separator)
        return false;
    if (rehearsal_name_matches(bytes_of(name, (size_t)(separator - name))))
        return undeclared_us >= SCRATCH_GRACE;
    return !jobs && undeclared_us >= UNDECLARED_GRACE;
}
