/* The commands of `kith bus stream` and `kith bus queue`. */
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "formats/spec/units.h"
#include "lib/base/subject.h"

#include <stdio.h>
#include <string.h>

#define DEFAULT_DEADLINE_MS 30000
#define DEFAULT_DELIVERIES  5
#define NS_PER_MS           INT64_C(1000000)

static int show_stream(struct kith *k, struct bus_link *b, bool queue)
{
    json_t *details;
    int status = bus_stream_describe(b, kith_word(k, 0), queue, &details);

    return status ? status : object_show_fields(k, details);
}

static bool has_name(const json_t *rows, const char *name)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *found = json_string_value(json_object_get(json_array_get(rows, i), "name"));

        if (found && strcmp(found, name) == 0)
            return true;
    }
    return false;
}

/* The argument `ls` lists too, unless a queue or stream has that name. */
static int list_streams(struct kith *k, struct bus_link *b, bool queues)
{
    static const char *const queue_fields[] = {"name", "subjects", "waiting", "taken",
                                               "dead", "delayed",  NULL};
    static const char *const stream_fields[] = {"name", "subjects", "messages", "bytes", NULL};
    json_t *rows;
    int status = bus_stream_describe_all(b, queues, &rows);

    if (status == KITH_DONE && kith_word(k, 0) && has_name(rows, kith_word(k, 0))) {
        json_decref(rows);
        return show_stream(k, b, queues);
    }
    return status ? status : object_show_rows(k, rows, queues ? queue_fields : stream_fields);
}

int bus_cmd_show(struct kith *k)
{
    bool queue = strcmp(k->verb->name, "queue") == 0;
    bool lists = !kith_word(k, 0) || strcmp(kith_word(k, 0), "ls") == 0;
    struct bus_link b = {0};
    int status = kith_word(k, 0) ? bus_check_name(kith_word(k, 0)) : KITH_DONE;

    if (status == KITH_DONE)
        status = bus_open_limited(&b, &k->conn);
    if (status == KITH_DONE)
        status = lists ? list_streams(k, &b, queue) : show_stream(k, &b, queue);
    bus_close(&b);
    return status;
}

int bus_cmd_remove(struct kith *k)
{
    const char *name = kith_word(k, 0);
    bool queue = strcmp(k->verb->name, "queue rm") == 0;
    struct bus_link b = {0};
    int status = bus_check_name(name);

    if (status == KITH_DONE)
        status = bus_open_to_change(
            &b, &k->conn, queue ? BUS_CHANGE_KIND_QUEUE_RM : BUS_CHANGE_KIND_STREAM_RM, name);
    if (status == KITH_DONE)
        status = bus_stream_remove(&b, name, queue);
    bus_close(&b);
    return status;
}

static int clear_dead_letters(struct kith *k, bool retry)
{
    const char *name = kith_word(k, 0);
    struct bus_link b = {0};
    uint64_t count = 0;
    int status = bus_check_name(name);

    if (status == KITH_DONE)
        status = bus_open_to_change(
            &b, &k->conn, retry ? BUS_CHANGE_KIND_QUEUE_RETRY : BUS_CHANGE_KIND_QUEUE_DISCARD,
            name);
    if (status == KITH_DONE)
        status = retry ? bus_queue_retry(&b, name, &count) : bus_queue_discard(&b, name, &count);
    bus_close(&b);
    return status ? status
                  : object_show_fields(k, json_pack("{s:s, s:I}", "queue", name,
                                                    retry ? "retried" : "discarded",
                                                    (json_int_t)count));
}

int bus_cmd_queue_retry(struct kith *k)
{
    return clear_dead_letters(k, /* retry= */ true);
}

int bus_cmd_queue_discard(struct kith *k)
{
    return clear_dead_letters(k, /* retry= */ false);
}

/* ---- creating ---- */

/* Detects a final #, which is the wildcard of pub/sub topics but not of subjects. */
static bool ends_with_hash(const char *subject)
{
    const char *dot = strrchr(subject, '.');

    return strcmp(dot ? dot + 1 : subject, "#") == 0;
}

/* Validates the name and the subjects. The default subjects are NAME and NAME.>. */
static int parse_subjects(struct kith *k, json_t **ret)
{
    const char *name = kith_word(k, 0);

    if (bus_check_name(name))
        return KITH_USAGE;
    if (bus_is_internal(name))
        return kith_usage(k, "the name %s is reserved for Kith", name);
    if (strchr(name, '@'))
        return kith_usage(
            k, "%s: names with @ belong to other clusters, and appear here once those export them",
            name);
    for (int i = 1; kith_word(k, i); i++) {
        if (!subject_is_valid(bytes_str(kith_word(k, i))))
            return kith_usage(
                k,
                "%s is not a subject: use words separated by dots, such as orders.new or "
                "'orders.>'",
                kith_word(k, i));
        if (ends_with_hash(kith_word(k, i)))
            return kith_usage(
                k, "%s: on the message bus the wildcard for all remaining words is >, not #",
                kith_word(k, i));
    }
    if (args_has(&k->args, FLAG_PRIORITIES) && kith_word(k, 1))
        return kith_usage(
            k, "--priorities: such a queue has subjects of its own, %s.high and so on", name);
    if (args_has(&k->args, FLAG_PRIORITIES)) {
        *ret = bus_ranked_subjects(name);
        return KITH_DONE;
    }
    *ret = json_array();
    for (int i = 1; kith_word(k, i); i++)
        json_array_append_new(*ret, json_string(kith_word(k, i)));
    if (!kith_word(k, 1)) {
        json_array_append_new(*ret, json_string(name));
        json_array_append_new(*ret, json_sprintf("%s.>", name));
    }
    return KITH_DONE;
}

static int parse_limits(struct kith *k, json_t *config)
{
    const struct args *a = &k->args;
    uint64_t bytes = 0;

    if (args_has(a, FLAG_SIZE) &&
        (units_parse_size(bytes_str(a->text[FLAG_SIZE]), &bytes) || !bytes || bytes > INT64_MAX))
        return kith_usage(k, "--size %s: give a unit, such as 500MiB or 2GiB", a->text[FLAG_SIZE]);
    if (args_has(a, FLAG_LIMIT) && !a->number[FLAG_LIMIT])
        return kith_usage(k, "--limit 0: must be at least 1");
    if (bytes)
        json_object_set_new(config, "max_bytes", json_integer((json_int_t)bytes));
    if (args_has(a, FLAG_LIMIT))
        json_object_set_new(config, "max_msgs", json_integer(a->number[FLAG_LIMIT]));
    if (args_has(a, FLAG_AGE))
        json_object_set_new(config, "max_age", json_integer(a->number[FLAG_AGE] * NS_PER_MS));
    return KITH_DONE;
}

/* An existing stream is never changed. Fails if it differs from a setting on the command line; omitted settings are
 * ignored. */
static int check_existing(struct kith *k, const json_t *wanted, const json_t *info, bool queue)
{
    static const char *const limits[][2] = {
        {"max_msgs", "--limit"}, {"max_bytes", "--size"}, {"max_age", "--age"}};
    const json_t *actual = json_object_get(info, "config");
    const char *name = kith_word(k, 0), *kind = queue ? "queue" : "stream", *differs = NULL;

    if (bus_is_queue(info) != queue)
        return kith_failed("%s is already the name of a %s", name, queue ? "stream" : "queue");
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++) {
        const json_t *limit = json_object_get(wanted, limits[i][0]);

        if (limit && !json_equal(limit, json_object_get(actual, limits[i][0])))
            differs = limits[i][1];
    }
    if ((kith_word(k, 1) || args_has(&k->args, FLAG_PRIORITIES)) &&
        !json_equal(json_object_get(wanted, "subjects"), json_object_get(actual, "subjects")))
        differs = kith_word(k, 1) ? "subjects" : "priorities";
    return differs
               ? kith_failed(
                     "the %s %s exists, and its %s cannot be changed: `kith bus %s %s` shows it",
                     kind, name, differs, kind, name)
               : KITH_DONE;
}

static int create_stream(struct kith *k, struct bus_link *b, json_t *config)
{
    struct bus_refusal refusal;
    char api_path[160];

    snprintf(api_path, sizeof(api_path), "STREAM.CREATE.%s", kith_word(k, 0));
    json_t *created = bus_api_try(b, api_path, json_incref(config), &refusal);

    json_decref(created);
    if (created || !refusal.code)
        return created ? KITH_DONE : KITH_FAILED;
    if (strstr(refusal.text, BUS_NO_STORAGE) && args_has(&k->args, FLAG_SIZE))
        return kith_failed(
            "--size %s does not fit: each queue and stream reserves its --size of the servers' store, which has 10 GiB unless the file of kith-nats says otherwise",
            k->args.text[FLAG_SIZE]);
    if (strstr(refusal.text, "overlap") &&
        bus_check_overlap(b, json_object_get(config, "subjects")))
        return KITH_FAILED;
    return kith_failed("%s: %s", kith_word(k, 0), refusal.text);
}

/* Creates the stream or queue, or checks the existing one. A full stream drops its oldest messages, and a full queue
 * rejects new ones. Sets *prioritized if the queue has priorities. */
static int ensure_stream(struct kith *k, struct bus_link *b, bool queue, json_t *subjects,
                         bool *prioritized)
{
    const char *name = kith_word(k, 0);
    json_t *config =
        json_pack("{s:s, s:O, s:s, s:s, s:s, s:i, s:b}", "name", name, "subjects", subjects,
                  "retention", queue ? "workqueue" : "limits", "discard", queue ? "new" : "old",
                  "storage", "file", "num_replicas", bus_replicas(b), "allow_direct", 1);
    struct bus_refusal refusal = {0};
    char api_path[160];
    int status = parse_limits(k, config);

    snprintf(api_path, sizeof(api_path), "STREAM.INFO.%s", name);
    json_t *info = status ? NULL : bus_api_try(b, api_path, NULL, &refusal);

    *prioritized = info ? bus_has_priorities(info) : args_has(&k->args, FLAG_PRIORITIES);
    if (info)
        status = check_existing(k, config, info, queue);
    else if (status == KITH_DONE)
        status = refusal.code ? create_stream(k, b, config) : KITH_FAILED;
    json_decref(info);
    json_decref(config);
    return status;
}

/* `finish`, if not NULL, completes the setup once the stream exists. */
static int run_create_command(struct kith *k, bool queue,
                              int (*finish)(struct kith *k, struct bus_link *b, bool prioritized))
{
    struct bus_link b = {0};
    enum bus_change_kind kind = queue ? BUS_CHANGE_KIND_QUEUE_NEW : BUS_CHANGE_KIND_STREAM_NEW;
    json_t *subjects = NULL;
    bool prioritized = false;
    int status = parse_subjects(k, &subjects);

    if (status == KITH_DONE)
        status = bus_open_to_change(&b, &k->conn, kind, kith_word(k, 0));
    if (status == KITH_DONE && bus_report_if_growing(&b, bytes_str(kith_word(k, 0))))
        status = KITH_FAILED; /* it could conflict with a stream that `messages grow` restores */
    if (status == KITH_DONE)
        status = bus_audit_change(&b, kind, kith_word(k, 0));
    if (status == KITH_DONE)
        status = ensure_stream(k, &b, queue, subjects, &prioritized);
    if (status == KITH_DONE && finish)
        status = finish(k, &b, prioritized);
    if (status == KITH_DONE)
        status = show_stream(k, &b, queue);
    if (status == KITH_DONE)
        bus_warn_of_version(&b);
    json_decref(subjects);
    bus_close(&b);
    return status;
}

int bus_cmd_stream_new(struct kith *k)
{
    return run_create_command(k, /* queue= */ false, /* finish= */ NULL);
}

/* ---- queues ---- */

/* Returns the acknowledgement timeout of each delivery in ns: --deadline, then the values of --backoff. The last one
 * repeats. Prints a usage error and returns NULL for invalid input. */
static json_t *parse_ack_timeouts(struct kith *k, int64_t deadline_ms)
{
    json_int_t deadline_ns = deadline_ms * NS_PER_MS;
    json_t *ret = json_pack("[I]", deadline_ns);
    const struct bytes *texts;
    uint32_t n;
    int64_t us = 0;
    bool ok = args_split_list(&k->args, FLAG_BACKOFF, 32, 16, &texts, &n, &k->mem);

    for (uint32_t i = 0; ok && i < n; i++) {
        ok = units_parse_duration_us(texts[i], &us) == 0 && us >= KITH_MS;
        json_array_append_new(ret, json_integer(us * 1000));
    }
    if (ok)
        return ret;
    json_decref(ret);
    kith_usage(k, "--backoff: expected durations with units, such as 10s,1m,10m");
    return NULL;
}

static int create_consumers(struct kith *k, struct bus_link *b, bool prioritized)
{
    int64_t tries =
        args_has(&k->args, FLAG_TRIES) ? k->args.number[FLAG_TRIES] : DEFAULT_DELIVERIES;
    int64_t deadline_ms =
        args_has(&k->args, FLAG_DEADLINE) ? k->args.number[FLAG_DEADLINE] : DEFAULT_DEADLINE_MS;
    json_t *timeouts = parse_ack_timeouts(k, deadline_ms);

    if (!timeouts)
        return KITH_USAGE;
    if (json_array_size(timeouts) > 1 && tries <= 2)
        kith_progress("warning: --backoff applies only with --tries 3 or more");
    else if (json_array_size(timeouts) > 1 && json_array_size(timeouts) >= (size_t)tries)
        kith_progress(
            "warning: with %lld attempts only the first %lld delays of --backoff are used",
            (long long)tries, (long long)tries - 2);
    int status = bus_queue_set_workers(b, kith_word(k, 0), tries, timeouts, prioritized);

    json_decref(timeouts);
    return status ? status : bus_dead_prepare(b);
}

int bus_cmd_queue_new(struct kith *k)
{
    if (args_has(&k->args, FLAG_TRIES) && !k->args.number[FLAG_TRIES])
        return kith_usage(k, "--tries 0: must be at least 1");
    json_t *timeouts = parse_ack_timeouts(k, DEFAULT_DEADLINE_MS);

    json_decref(timeouts);
    return timeouts ? run_create_command(k, /* queue= */ true, create_consumers) : KITH_USAGE;
}
