/* Ephemeral consumers that read a stream in order, and KV buckets, which are streams too. */
#include "addons/bus/rules/daemon/bus_rule.h"
#include "formats/view/rfc3339.h"

#include <stdio.h>
#include <string.h>

/* The server deletes a consumer that is idle for this long. */
#define INACTIVE_NS INT64_C(300000000000)

/* ---- consumers ---- */

static json_t *deliver_policy(struct bus_start_position from)
{
    if (from.seq)
        return json_pack("{s:s, s:I}", "deliver_policy", "by_start_sequence", "opt_start_seq",
                         (json_int_t)from.seq);
    if (from.at_ms) {
        struct rfc3339 time = rfc3339_text(from.at_ms);

        return json_pack("{s:s, s:s}", "deliver_policy", "by_start_time", "opt_start_time", time.s);
    }
    return json_pack("{s:s}", "deliver_policy", from.all ? "all" : "new");
}

int bus_tap_open(struct bus_link *b, struct bus_tap *ret, const char *stream, const char *subject,
                 struct bus_start_position from)
{
    json_t *config = deliver_policy(from);
    char what[120];

    snprintf(ret->stream, sizeof(ret->stream), "%s", stream);
    snprintf(what, sizeof(what), "CONSUMER.CREATE.%s", stream);
    json_object_update_new(config,
                           json_pack("{s:s, s:s, s:I}", "ack_policy", "none", "filter_subject",
                                     subject, "inactive_threshold", (json_int_t)INACTIVE_NS));
    json_t *created =
        bus_api_call(b, what, json_pack("{s:s, s:o}", "stream_name", stream, "config", config));
    const char *name = json_string_value(json_object_get(created, "name"));

    snprintf(ret->consumer, sizeof(ret->consumer), "%s", name ? name : "");
    ret->pending = (uint64_t)json_integer_value(json_object_get(created, "num_pending"));
    json_decref(created);
    return name ? KITH_DONE : KITH_FAILED;
}

void bus_tap_pull(const struct bus_tap *t, struct nats *n, size_t batch, int64_t waits_ms,
                  uint64_t token)
{
    char subject[240], want[80];

    snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.MSG.NEXT.%s.%s", t->stream, t->consumer);
    if (waits_ms)
        snprintf(want, sizeof(want), "{\"batch\":%zu,\"expires\":%lld}", batch,
                 (long long)waits_ms * 1000000);
    else
        snprintf(want, sizeof(want), "{\"batch\":%zu,\"no_wait\":true}", batch);
    nats_post(n, (struct nats_message){.subject = bytes_str(subject), .payload = bytes_str(want)},
              token);
}

bool bus_tap_is_delivery(const struct bus_tap *t, const struct nats_frame *f,
                         struct nats_delivery *ret)
{
    char part[180];
    int len = snprintf(part, sizeof(part), ".%s.%s.", t->stream, t->consumer);

    return f->reply.len && memmem(f->reply.data, f->reply.len, part, (size_t)len) &&
           nats_delivery_read(ret, f->reply);
}

/* ---- streams ---- */

int bus_rule_find_stream(struct bus_link *b, char *ret, size_t size, struct bytes subject,
                         uint64_t *ret_last)
{
    json_t *found =
        bus_api_call(b, "STREAM.NAMES", json_pack("{s:s%}", "subject", subject.data, subject.len));
    const json_t *names = json_object_get(found, "streams");
    size_t n = json_array_size(names);
    char what[120];

    snprintf(ret, size, "%s", n ? json_string_value(json_array_get(names, 0)) : "");
    json_decref(found);
    if (!found)
        return KITH_FAILED;
    if (n != 1)
        return n ? kith_failed("several streams store " BYTES_FMT ": use a narrower subject",
                               BYTES_ARG(subject))
                 : kith_failed("no stream stores " BYTES_FMT
                               ": `kith bus stream create NAME '" BYTES_FMT "'` creates one",
                               BYTES_ARG(subject), BYTES_ARG(subject));
    snprintf(what, sizeof(what), "STREAM.INFO.%s", ret);
    json_t *info = bus_api_call(b, what, NULL);
    bool queue = bus_is_queue(info);

    if (ret_last)
        *ret_last = (uint64_t)json_integer_value(
            json_object_get(json_object_get(info, "state"), "last_seq"));

    json_decref(info);
    if (queue)
        return kith_failed("%s is a queue, whose messages are for its workers: rules read streams",
                           ret);
    return info ? KITH_DONE : KITH_FAILED;
}

/* ---- buckets ---- */

int bus_bucket_prepare(struct bus_link *b, const char *bucket)
{
    struct bus_refusal refusal;
    bool own = bytes_starts(bytes_str(bucket), bytes_str("KITH-"));
    char what[120];

    snprintf(what, sizeof(what), "STREAM.INFO.KV_%s", bucket);
    json_t *info = bus_api_try(b, what, NULL, &refusal);

    json_decref(info);
    if (info)
        return KITH_DONE;
    json_t *config =
        json_pack("{s:o, s:[o], s:s, s:i, s:i, s:s, s:b, s:b, s:b}", "name",
                  json_sprintf("KV_%s", bucket), "subjects", json_sprintf("$KV.%s.>", bucket),
                  "storage", "file", "num_replicas", bus_replicas(b), "max_msgs_per_subject", 1,
                  "discard", "new", "deny_delete", !own, "allow_rollup_hdrs", 1, "allow_direct", 1);

    snprintf(what, sizeof(what), "KV_%s", bucket);
    return bus_api_do(b, "STREAM.CREATE", what, config);
}

int bus_bucket_get(struct bus_link *b, struct bus_stored *ret, const char *bucket, const char *key,
                   struct arena *mem)
{
    const char *stream = arena_printf(mem, "KV_%s", bucket),
               *subject = arena_printf(mem, "$KV.%s.%s", bucket, key);
    int r = bus_stored_next(b, ret, stream, 1, subject, mem);

    /* A deleted key leaves a tombstone. */
    return r == 0 && nats_frame_header(ret->headers, "KV-Operation").len ? BUS_NONE : r;
}

int bus_bucket_erase(struct bus_link *b, const char *bucket, const char *key, struct arena *mem)
{
    return bus_stored_erase(b, arena_printf(mem, "KV_%s", bucket),
                            arena_printf(mem, "$KV.%s.%s", bucket, key), UINT64_MAX,
                            /* ret_count= */ NULL);
}

int bus_rules_reader(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    struct bus_rules_read *r = ret;

    return rule_file_read(&r->specs, &r->n, text, mem, errors);
}

int bus_rule_create_buckets(struct bus_link *b)
{
    static const char *const names[] = {BUS_RULES, BUS_RULE_STATE, BUS_RULE_MARKS};
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < sizeof(names) / sizeof(*names); i++) {
        bus_reset_deadline(b);
        status = bus_bucket_prepare(b, names[i]);
    }
    return status;
}
