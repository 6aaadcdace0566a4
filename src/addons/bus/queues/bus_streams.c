#include "addons/bus/queues/bus_streams.h"

#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/server/bus_growing.h"
#include "core/wire/gen/stack.h"
#include "core/wire/handlers.h"
#include "lib/base/subject.h"

#include <stdlib.h>
#include <string.h>

#define NAME_MAX_BYTES        64
#define REMOTE_NAME_MAX_BYTES 96 /* For NAME@CLUSTER. */
#define NS_PER_MS             INT64_C(1000000)

static json_int_t int_field(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

/* Returns a new reference, so that the parent object can be freed. */
static json_t *ref_field(const json_t *object, const char *name)
{
    return json_incref(json_object_get(object, name));
}

/* ---- priorities ---- */

/* The consumers of a queue with priorities, highest first. Other queues have only the consumer without a suffix. */
static const struct {
    const char *priority, *suffix;
} ranks[BUS_RANKS] = {{"high", "-high"}, {"normal", ""}, {"low", "-low"}};

const char *bus_rank_suffix(size_t rank)
{
    return ranks[rank].suffix;
}

bool bus_priority_is_valid(const char *text)
{
    for (size_t i = 0; i < BUS_RANKS; i++) {
        if (strcmp(ranks[i].priority, text) == 0)
            return true;
    }
    return false;
}

/* Messages without a priority go to the first subject. */
json_t *bus_ranked_subjects(const char *name)
{
    return json_pack("[o, o, o]", json_sprintf("%s.normal", name), json_sprintf("%s.high", name),
                     json_sprintf("%s.low", name));
}

bool bus_has_priorities(const json_t *info)
{
    const json_t *config = json_object_get(info, "config");
    const char *name = json_string_value(json_object_get(config, "name"));
    json_t *wanted = name ? bus_ranked_subjects(name) : NULL;
    bool ret = wanted && json_equal(wanted, json_object_get(config, "subjects"));

    json_decref(wanted);
    return ret;
}

int bus_check_name(const char *name)
{
    return subject_is_stream(bytes_str(name)) && strcspn(name, "@") <= NAME_MAX_BYTES &&
                   strlen(name) <= REMOTE_NAME_MAX_BYTES
               ? KITH_DONE
               : kith_usage_error(
                     "%s is not a valid name: use one word of at most %d bytes, without dots", name,
                     NAME_MAX_BYTES);
}

/* ---- one stream ---- */

json_t *bus_stream_count_by_subject(struct bus_link *b, const char *stream, const char *filter)
{
    char what[160];
    struct bus_refusal refusal;

    snprintf(what, sizeof(what), "STREAM.INFO.%s", stream);
    json_t *info = bus_api_try(b, what, json_pack("{s:s}", "subjects_filter", filter), &refusal);
    json_t *ret = ref_field(json_object_get(info, "state"), "subjects");

    if (!ret && (info || refusal.code == 404))
        ret = json_object();
    json_decref(info);
    return ret;
}

bool bus_stream_add_count(struct bus_link *b, const char *stream, const char *filter,
                          uint64_t *count)
{
    json_t *subjects = bus_stream_count_by_subject(b, stream, filter);
    bool is_known = subjects != NULL;
    const char *subject;
    const json_t *n;

    json_object_foreach(subjects, subject, n) *count += (uint64_t)json_integer_value(n);
    json_decref(subjects);
    return is_known;
}

/* Returns JSON null for "no limit", which the servers express as 0 or -1. */
static json_t *limit_to_json(const json_t *config, const char *name, json_int_t unit)
{
    json_int_t value = int_field(config, name);

    return value > 0 ? json_integer(value / unit) : json_null();
}

/* Builds the fields that queues and streams have in common. */
static json_t *describe_common(const json_t *info)
{
    const json_t *config = json_object_get(info, "config"), *state = json_object_get(info, "state");
    const json_t *cluster = json_object_get(info, "cluster");

    return json_pack("{s:o, s:o, s:I, s:I, s:o, s:o, s:o, s:I, s:o*}", "name",
                     ref_field(config, "name"), "subjects", ref_field(config, "subjects"),
                     "messages", int_field(state, "messages"), "bytes", int_field(state, "bytes"),
                     "limit", limit_to_json(config, "max_msgs", 1), "size",
                     limit_to_json(config, "max_bytes", 1), "age_ms",
                     limit_to_json(config, "max_age", NS_PER_MS), "servers",
                     int_field(config, "num_replicas"), "leader", ref_field(cluster, "leader"));
}

static json_t *delays_in_ms(const json_t *waits)
{
    json_t *ret = json_array();
    const json_t *wait;
    size_t i;

    json_array_foreach(waits, i, wait)
        json_array_append_new(ret, json_integer(json_integer_value(wait) / NS_PER_MS));
    return ret;
}

static void add_to_field(json_t *queue, const char *name, json_int_t more)
{
    json_object_set_new(queue, name, json_integer(int_field(queue, name) + more));
}

/* Adds one consumer's settings, and its counts of pending and in-flight messages. */
static int describe_workers(struct bus_link *b, json_t *queue, const char *name, size_t rank)
{
    char what[160];
    struct bus_refusal refusal;

    snprintf(what, sizeof(what), "CONSUMER.INFO.%s." BUS_WORKERS "%s", name, ranks[rank].suffix);
    json_t *info = bus_api_try(b, what, NULL, &refusal);
    const json_t *config = json_object_get(info, "config");

    /* 404: a queue that another tool created without this consumer. */
    if (!info && refusal.code != 404)
        return refusal.code ? kith_failed("%s: %s", name, refusal.text) : KITH_FAILED;
    add_to_field(queue, "waiting", int_field(info, "num_pending"));
    add_to_field(queue, "taken", int_field(info, "num_ack_pending"));
    json_object_set_new(queue, "deadline_ms",
                        json_integer(int_field(config, "ack_wait") / NS_PER_MS));
    json_object_set_new(queue, "tries", json_integer(int_field(config, "max_deliver")));
    json_object_set_new(queue, "backoff_ms", delays_in_ms(json_object_get(config, "backoff")));
    json_t *declared = queue_stream_declared_settings(info);

    if (declared)
        json_object_update_new(queue, declared);
    json_decref(info);
    return KITH_DONE;
}

static bool may_be_working(struct bus_link *b, struct bytes service, const char *queue)
{
    const struct services *found =
        connection_query(b->conn, WIRE_GET_SERVICES, &(struct get_services){.service = service},
                         WIRE_SERVICES, CONN_TIMEOUT_MS);

    return !found || found->services_n != 1 ||
           (found->services->running && handlers_consume(found->services->spec, bytes_str(queue)));
}

/* Whether no instance that consumes a stack's queue is running. False if that is unknown. */
static bool is_unattended(struct bus_link *b, const char *queue)
{
    const char *separator = strchr(queue, HANDLER_SEPARATOR);

    if (!separator || getenv("KITH_MESSAGES")) /* A service's key gives no access to the daemon. */
        return false;
    struct get_stacks request = {.stack = bytes_of(queue, (size_t)(separator - queue))};
    struct conn_result res = connection_try(b->conn, WIRE_GET_STACKS, &request, CONN_TIMEOUT_MS);

    if (res.result != KITH_CLIENT_OK)
        return false;
    if (res.kind == WIRE_FAILED) /* A token may only be unable to see the stack. */
        return !b->holder.has_token &&
               ((const struct failed *)res.response)->code == FAIL_CODE_NOT_FOUND;
    const struct stack_list *found = res.response;

    if (res.kind != WIRE_STACK_LIST || !found->stacks_n)
        return res.kind == WIRE_STACK_LIST && !b->holder.has_token;
    for (uint32_t i = 0; i < found->stacks->services_n; i++) {
        if (may_be_working(b, found->stacks->services[i].service, queue))
            return false;
    }
    return true;
}

static void describe_delayed(struct bus_link *b, json_t *queue)
{
    const json_t *subject;
    uint64_t count = 0;
    size_t i;
    bool is_known = bus_is_allowed(b, ACCESS_PERMISSION_SEE,
                                   authority_object(OBJECT_KIND_STREAM, bytes_str(BUS_LATER)));

    json_array_foreach(json_object_get(queue, "subjects"), i, subject)
    {
        const char *filter = arena_printf(b->conn->mem, "later.%s", json_string_value(subject));

        is_known = is_known && bus_stream_add_count(b, BUS_LATER, filter, &count);
    }
    if (is_known)
        json_object_set_new(queue, "delayed", json_integer((json_int_t)count));
}

static int describe_queue(struct bus_link *b, json_t *queue, const json_t *info, const char *name)
{
    bool ranked = bus_has_priorities(info);
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < BUS_RANKS; i++) {
        if (ranked || !*ranks[i].suffix)
            status = describe_workers(b, queue, name, i);
    }
    /* JetStream counts a job that a gateway has returned as taken, until it is delivered again. */
    if (int_field(queue, "taken") && queue_stream_is_own(info) && is_unattended(b, name)) {
        add_to_field(queue, "waiting", int_field(queue, "taken"));
        json_object_set_new(queue, "taken", json_integer(0));
    }
    /* An outbound queue for another cluster. */
    if (!int_field(json_object_get(info, "state"), "consumer_count"))
        json_object_set_new(queue, "waiting", ref_field(queue, "messages"));
    if (status == KITH_DONE &&
        bus_is_allowed(b, ACCESS_PERMISSION_SEE,
                       authority_object(OBJECT_KIND_STREAM, bytes_str(BUS_DEAD))))
        json_object_set_new(queue, "dead", json_integer((json_int_t)bus_dead_count(b, name)));
    if (status == KITH_DONE)
        describe_delayed(b, queue);
    return status;
}

int bus_stream_describe(struct bus_link *b, const char *name, bool queue, json_t **ret)
{
    char what[160];

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    struct bus_refusal refusal;
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    if (!info && refusal.code == 404 && bus_report_if_growing(b, bytes_str(name)))
        return KITH_FAILED;
    if (!info && refusal.code)
        return refusal.code == 404
                   ? kith_failed("there is no %s %s", queue ? "queue" : "stream", name)
                   : kith_failed("%s: %s", name, refusal.text);
    if (!info)
        return KITH_FAILED;
    int status = KITH_DONE;
    json_t *result = describe_common(info);

    if (queue && !bus_is_queue(info))
        status = kith_failed("%s is a stream, not a queue: `kith bus stream %s`", name, name);
    else if (bus_is_queue(info))
        status = describe_queue(b, result, info, name);
    json_decref(info);
    if (status == KITH_DONE)
        *ret = result;
    else
        json_decref(result);
    return status;
}

/* ---- all streams ---- */

static int add_rows(struct bus_link *b, json_t *rows, const json_t *streams, bool queues)
{
    const json_t *info;
    size_t i;
    int status = KITH_DONE;

    json_array_foreach(streams, i, info)
    {
        json_t *row = describe_common(info);
        const char *name = json_string_value(json_object_get(row, "name"));

        if (!name || bus_is_queue(info) != queues ||
            (bus_is_internal(name) && strcmp(name, BUS_DEAD) != 0)) {
            json_decref(row);
            continue;
        }
        if (queues && status == KITH_DONE)
            status = describe_queue(b, row, info, name);
        json_array_append_new(rows, row);
    }
    return status;
}

int bus_stream_describe_all(struct bus_link *b, bool queues, json_t **ret)
{
    json_t *rows = json_array(), *streams = bus_list_streams(b);
    int status = streams ? add_rows(b, rows, streams, queues) : KITH_FAILED;

    json_decref(streams);
    bus_growing_warn(bus_read_grow_marker(b));
    if (status == KITH_DONE)
        *ret = rows;
    else
        json_decref(rows);
    return status;
}

/* ---- remove ---- */

/* Otherwise they would turn up in the next queue of that name. */
static int erase_dead_and_delayed(struct bus_link *b, const char *queue)
{
    int status = bus_stored_erase(b, BUS_DEAD, arena_printf(b->conn->mem, "dead.%s.>", queue),
                                  UINT64_MAX, /* ret_count= */ NULL);

    if (status == KITH_DONE)
        status = bus_stored_erase(b, BUS_LATER, arena_printf(b->conn->mem, "later.%s", queue),
                                  UINT64_MAX, /* ret_count= */ NULL);
    bus_reset_deadline(b);
    return status;
}

int bus_stream_remove(struct bus_link *b, const char *name, bool queue)
{
    const char *kind = queue ? "queue" : "stream", *other = queue ? "stream" : "queue";
    struct bus_refusal refusal = {0};
    char what[160];
    int status = KITH_DONE;

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    if (info && bus_is_queue(info) != queue)
        status = kith_failed("%s is a %s: `kith bus %s rm %s`", name, other, other, name);
    else if (info)
        status =
            bus_audit_change(b, queue ? BUS_CHANGE_KIND_QUEUE_RM : BUS_CHANGE_KIND_STREAM_RM, name);
    if (status == KITH_DONE && queue && queue_stream_is_own(info))
        status = erase_dead_and_delayed(b, name);
    json_decref(info);
    snprintf(what, sizeof(what), "STREAM.DELETE.%s", name);
    json_t *gone = info && status == KITH_DONE ? bus_api_try(b, what, NULL, &refusal) : NULL;

    json_decref(gone);
    if (gone || status)
        return status;
    return refusal.code == 404 ? kith_failed("there is no %s %s", kind, name)
           : refusal.code      ? kith_failed("%s: %s", name, refusal.text)
                               : KITH_FAILED;
}

int bus_check_overlap(struct bus_link *b, const json_t *subjects)
{
    const json_t *subject;
    size_t i;

    json_array_foreach(subjects, i, subject)
    {
        json_t *found = bus_api_call(b, "STREAM.NAMES", json_pack("{s:O}", "subject", subject));
        const char *other = json_string_value(json_array_get(json_object_get(found, "streams"), 0));
        int status =
            !found ? KITH_FAILED
            : other
                ? kith_failed("%s overlaps with the subjects of %s%s", json_string_value(subject),
                              other, bus_is_internal(other) ? ", which are reserved for Kith" : "")
                : KITH_DONE;

        json_decref(found);
        if (status)
            return status;
    }
    return KITH_DONE;
}

int bus_queue_set_workers(struct bus_link *b, const char *name, int64_t tries, json_t *timeouts,
                          bool prioritized)
{
    char api_path[200];

    /* NATS needs fewer delays than deliveries. */
    while (json_array_size(timeouts) > 1 && json_array_size(timeouts) >= (size_t)tries)
        json_array_remove(timeouts, json_array_size(timeouts) - 1);
    json_t *config =
        json_pack("{s:s, s:s, s:s, s:s, s:I, s:I, s:i}", "durable_name", BUS_WORKERS, "ack_policy",
                  "explicit", "deliver_policy", "all", "replay_policy", "instant", "ack_wait",
                  json_integer_value(json_array_get(timeouts, 0)), "max_deliver", (json_int_t)tries,
                  "max_ack_pending", 10000);

    if (json_array_size(timeouts) > 1)
        json_object_set(config, "backoff", timeouts);
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < BUS_RANKS; i++) {
        if (!prioritized && *bus_rank_suffix(i))
            continue;
        snprintf(api_path, sizeof(api_path), BUS_WORKERS "%s", bus_rank_suffix(i));
        json_object_set_new(config, "durable_name", json_string(api_path));
        if (prioritized)
            json_object_set_new(config, "filter_subject",
                                json_sprintf("%s.%s", name, ranks[i].priority));
        snprintf(api_path, sizeof(api_path), "%s." BUS_WORKERS "%s", name, bus_rank_suffix(i));
        status = bus_api_do(b, "CONSUMER.DURABLE.CREATE", api_path,
                            json_pack("{s:s, s:O}", "stream_name", name, "config", config));
    }
    json_decref(config);
    return status;
}
