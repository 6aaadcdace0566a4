/* Kith's own API: the output of instances. */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/wire/text.h"
#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "formats/view/view_logs.h"
#include "lib/os/clock.h"

/* ---- as text ---- */

static void show_log(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct logs logs;
    struct wire_error err;

    (void)kind;
    if (logs_decode(&logs, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    x->keep_polling = logs.data.len == 0; /* with `wait`, block until there is output */
    if (target_flag(&x->target, "raw")) {
        response_text(x, "application/octet-stream", "");
        buf_append(&x->response.body, logs.data.data, logs.data.len);
        return;
    }
    /* Each invalid byte becomes a three-byte replacement character. */
    struct bytes text = wire_text_sanitize(&x->mem, logs.data, 3 * logs.data.len);

    native_respond(
        x, 200,
        json_pack("{s:s, s:I, s:I, s:o}", "instance", ulid_text(&logs.instance).s, "offset",
                  (json_int_t)logs.offset, "next", (json_int_t)logs.next, "text",
                  text.len ? json_stringn((const char *)text.data, text.len) : json_string("")));
}

void native_logs(struct exchange *x)
{
    struct get_logs request = {.instance = x->match.args[0]};
    uint64_t tail = 0;

    if (!native_read_number(x, "offset", UINT64_MAX, &request.offset) ||
        !native_read_number(x, "tail", UINT32_MAX, &tail))
        return;
    request.tail_bytes = (uint32_t)tail;
    request.timestamps = target_flag(&x->target, "timestamps");
    native_request(x, WIRE_GET_LOGS, &request, show_log);
}

/* ---- stored logs of a service ---- */

static json_t *json_of_text(struct bytes text)
{
    return json_stringn(text.len ? (const char *)text.data : "", text.len);
}

static json_t *json_of_info(const struct log_info *i)
{
    return json_pack("{s:s, s:o, s:o, s:s, s:o, s:s, s:s, s:I, s:b}", "instance",
                     ulid_text(&i->instance).s, "service", json_of_text(i->service), "slot",
                     json_of_text(i->slot), "node", ulid_text(&i->node).s, "node_name",
                     json_of_text(i->node_name), "first", rfc3339_text(i->first_ms).s, "last",
                     rfc3339_text(i->last_ms).s, "bytes", (json_int_t)i->bytes, "running",
                     i->running);
}

static void show_stored(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct log_list list;
    struct wire_error err;

    (void)kind;
    if (log_list_decode(&list, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    json_t *logs = json_array(), *missing = json_array();

    for (uint32_t i = 0; i < list.logs_n; i++)
        json_array_append_new(logs, json_of_info(&list.logs[i]));
    for (uint32_t i = 0; i < list.missing_n; i++)
        json_array_append_new(missing, json_pack("{s:o, s:o}", "node_name",
                                                 json_of_text(list.missing[i].key), "reason",
                                                 json_of_text(list.missing[i].value)));
    native_respond(x, 200,
                   json_pack("{s:o, s:I, s:o, s:I}", "logs", logs, "omitted",
                             (json_int_t)list.omitted, "missing", missing, "missing_hosts",
                             (json_int_t)list.missing_hosts));
}

void native_stored_logs(struct exchange *x)
{
    native_request(x, WIRE_LIST_LOGS, &(struct list_logs){.target = x->match.args[0]}, show_stored);
}

/* ---- as lines ---- */

static void show_lines(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct logs logs;
    struct wire_error err;

    (void)kind;
    if (logs_decode(&logs, payload, &x->mem, &err) || !logs.page) {
        response_error(x, 501, "not_supported",
                       "its host runs a release that cannot search output: upgrade it");
        return;
    }
    json_t *lines = json_array();

    for (uint32_t i = 0; i < logs.page->records_n; i++)
        json_array_append_new(lines, view_log_to_json(&logs.page->records[i]));
    x->keep_polling = logs.page->records_n == 0 && !logs.page->more;
    native_respond(x, 200,
                   json_pack("{s:s, s:I, s:I, s:b, s:o}", "instance", ulid_text(&logs.instance).s,
                             "offset", (json_int_t)logs.offset, "next", (json_int_t)logs.next,
                             "more", logs.page->more, "lines", lines));
}

static bool read_time(struct exchange *x, const char *name, int64_t *ret_ms)
{
    struct bytes text = target_get(&x->target, name);
    kith_time age_us;

    if (!text.len)
        return true;
    if (units_parse_duration_us(text, &age_us) == 0 || read_duration(text, &age_us) == 0)
        *ret_ms = (clock_wall_us() - age_us) / KITH_MS;
    else if (!rfc3339_read(arena_str(&x->mem, text), ret_ms))
        *ret_ms = 0;
    if (*ret_ms <= 0)
        response_error(
            x, 400, "bad_request",
            "%s: expected a time that exists, such as 2027-01-31T14:00:00Z, or an age such as 10m",
            name);
    return *ret_ms > 0;
}

static bool read_stream_and_node(struct exchange *x, struct get_logs *request,
                                 struct log_query *query)
{
    struct bytes node = target_get(&x->target, "node"), stream = target_get(&x->target, "stream");

    query->stream = bytes_equal_str(stream, "stdout")   ? LOG_STREAM_STDOUT
                    : bytes_equal_str(stream, "stderr") ? LOG_STREAM_STDERR
                                                        : LOG_STREAM_COMBINED;
    if (stream.len && !query->stream)
        response_error(x, 400, "bad_request", "stream: expected stdout or stderr");
    else if (node.len && ulid_parse(&request->node, node) != 0)
        response_error(x, 400, "bad_request", "node: expected the id of a host");
    else
        return true;
    return false;
}

void native_log_lines(struct exchange *x)
{
    /* `whole` withholds an unfinished last line for a few seconds. */
    struct log_query query = {.grep = target_get(&x->target, "grep"),
                              .complete_lines = target_flag(&x->target, "whole")};
    struct get_logs request = {
        .service = x->match.args[0], .instance = x->match.args[1], .query = &query};
    uint64_t last = 0;

    if (!native_read_number(x, "offset", UINT64_MAX, &request.offset) ||
        !native_read_number(x, "last", UINT32_MAX, &last) ||
        !read_time(x, "since", &request.since_ms) || !read_time(x, "until", &query.until_ms) ||
        !read_stream_and_node(x, &request, &query))
        return;
    if (query.until_ms && query.until_ms < request.since_ms) {
        response_error(x, 400, "bad_request", "until is earlier than since");
        return;
    }
    query.tail_lines = (uint32_t)last;
    query.exact_offset = !request.since_ms; /* an offset other than 0 is always exact */
    native_request(x, WIRE_GET_LOGS, &request, show_lines);
}
