/* JetStream API requests, and publishing to streams. */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/server/bus_growing.h"
#include "lib/base/base64.h"

#include <stdlib.h>
#include <string.h>

#define ATTEMPT_TIMEOUT_US (2 * KITH_SEC)
#define SILENCE_TIMEOUT_US (10 * KITH_SEC) /* In a long wait, reconnect after this much silence. */
#define STREAMS_PER_PAGE   256
#define REFUSED            400
/* JetStream error codes. NO_PEERS: servers that have just started have not found each other yet. */
#define NO_PEERS      10005
#define STORE_FULL    10077 /* "maximum messages exceeded" and similar. */
#define ID_IN_PROCESS 10158 /* A message with this id is still being replicated. */
#define TOO_MANY      429   /* HTTP status. */
#define NO_LEADER     "the message bus is temporarily unavailable: see `kith logs kith-nats`"

/* ---- requests ---- */

static void set_refusal(struct bus_refusal *ret, int code, const char *text)
{
    ret->code = code;
    ret->no_responders = false;
    snprintf(ret->text, sizeof(ret->text), "%s", text ? text : "refused");
}

/* nats-server 2.10 reports a duplicate without a sequence number while the first copy is still being replicated,
 * which may yet fail. */
static bool is_false_duplicate(const json_t *response)
{
    return json_is_true(json_object_get(response, "duplicate")) &&
           !json_integer_value(json_object_get(response, "seq"));
}

static int classify_error(const json_t *error)
{
    int code = (int)json_integer_value(json_object_get(error, "code"));
    json_int_t err_code = json_integer_value(json_object_get(error, "err_code"));
    const char *text = json_string_value(json_object_get(error, "description"));

    /* A full stream uses the same status as servers that have no leader yet or are loading their accounts. */
    if (err_code == STORE_FULL)
        return REFUSED;
    if (err_code == NO_PEERS && text && strstr(text, BUS_NO_STORAGE))
        return REFUSED;
    return err_code == NO_PEERS || err_code == ID_IN_PROCESS || code == TOO_MANY ? BUS_UNAVAILABLE
                                                                                 : code;
}

json_t *bus_parse_response(struct bytes text, struct bus_refusal *ret)
{
    json_t *response = json_loadb((const char *)text.data, text.len, JSON_ALLOW_NUL, NULL);
    json_t *error = json_object_get(response, "error");

    if (error)
        set_refusal(ret, classify_error(error),
                    json_string_value(json_object_get(error, "description")));
    else if (!json_is_object(response))
        set_refusal(ret, BUS_UNAVAILABLE, "its response is not JSON");
    else if (is_false_duplicate(response))
        set_refusal(ret, BUS_UNAVAILABLE, "a message with this id is not stored yet");
    else
        return response;
    json_decref(response);
    return NULL;
}

/* Makes one attempt. The code BUS_UNAVAILABLE means that the request may be retried. */
static json_t *request_once(struct bus_link *b, struct nats_message m, struct bus_refusal *ret)
{
    struct nats_frame f;

    if (!b->nats && bus_reconnect(b)) {
        set_refusal(ret, 0, "the connection was lost");
        return NULL;
    }
    if (bus_authorize_subject(b, m.subject)) {
        set_refusal(ret, 0, "permission denied");
        return NULL;
    }
    int r = nats_request(b->nats, m, &f,
                         kith_time_min(b->deadline_us, clock_now_us() + ATTEMPT_TIMEOUT_US));
    bool roams = b->roams && nats_server(b->nats)->clustered &&
                 clock_now_us() + ATTEMPT_TIMEOUT_US < b->deadline_us;

    if (r == NATS_TIMEOUT && !b->wait_end_us && !roams) {
        set_refusal(ret, BUS_UNAVAILABLE, "it does not answer in time");
    } else if (r) { /* When roaming or in a long wait, a timeout counts as a lost connection. */
        set_refusal(ret, bus_reconnect(b) ? 0 : BUS_UNAVAILABLE, "the connection was lost");
    } else if (nats_frame_status(&f)) {
        set_refusal(ret, (int)nats_frame_status(&f), "nothing subscribes to this subject");
        ret->no_responders = true;
    } else {
        return bus_parse_response(f.payload, ret);
    }
    return NULL;
}

int bus_request(struct bus_link *b, struct nats_message m, struct nats_frame *ret,
                int (*request)(struct nats *n, struct nats_message m, struct nats_frame *ret,
                               kith_time until_us))
{
    if (bus_authorize_subject(b, m.subject))
        return KITH_FAILED;
    for (;;) {
        kith_time until_us = b->wait_end_us ? clock_now_us() + SILENCE_TIMEOUT_US : b->deadline_us;
        int r = request(b->nats, m, ret, kith_time_min(until_us, b->deadline_us));

        if (r == 0 && nats_frame_status(ret) != BUS_UNAVAILABLE)
            return KITH_DONE;
        if (r && bus_reconnect(b))
            return KITH_FAILED;
        if (clock_now_us() >= b->deadline_us)
            return bus_report_error(b, NATS_TIMEOUT);
        connection_pause();
    }
}

static json_t *request_with_retries(struct bus_link *b, struct nats_message m,
                                    struct bus_refusal *ret,
                                    bool (*should_stop)(struct bus_link *b, struct nats_message m))
{
    for (;;) {
        json_t *response = request_once(b, m, ret);

        if (response || ret->code != BUS_UNAVAILABLE || (should_stop && should_stop(b, m)))
            return response;
        /* A stream without a leader has no responders either. */
        if (clock_now_us() >= b->deadline_us) {
            set_refusal(ret, BUS_UNAVAILABLE, NO_LEADER);
            return NULL;
        }
        connection_pause();
    }
}

json_t *bus_api_try(struct bus_link *b, const char *what, json_t *body, struct bus_refusal *ret)
{
    struct buf subject = {0};
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;

    buf_printf(&subject, "$JS.API.%s", what);
    json_t *response = request_with_retries(
        b,
        (struct nats_message){.subject = buf_bytes(&subject),
                              .payload = text ? bytes_str(text) : (struct bytes){0}},
        ret, /* should_stop= */ NULL);

    free(text);
    json_decref(body);
    buf_deinit(&subject);
    return response;
}

json_t *bus_api_call(struct bus_link *b, const char *what, json_t *body)
{
    struct bus_refusal refusal;
    json_t *response = bus_api_try(b, what, body, &refusal);

    if (!response && refusal.code)
        kith_failed("%s", refusal.text);
    return response;
}

int bus_api_do(struct bus_link *b, const char *what, const char *name, json_t *body)
{
    struct buf all = {0};

    buf_printf(&all, "%s.%s", what, name);
    json_t *done = bus_api_call(b, buf_cstr(&all), body);

    buf_deinit(&all);
    json_decref(done);
    return done ? KITH_DONE : KITH_FAILED;
}

json_t *bus_list_streams(struct bus_link *b)
{
    json_t *all = json_array();

    for (size_t n = STREAMS_PER_PAGE; n == STREAMS_PER_PAGE;) {
        json_t *page = bus_api_call(b, "STREAM.LIST",
                                    json_pack("{s:I}", "offset", (json_int_t)json_array_size(all)));

        if (!page) {
            json_decref(all);
            return NULL;
        }
        n = json_array_size(json_object_get(page, "streams"));
        json_array_extend(all, json_object_get(page, "streams"));
        json_decref(page);
    }
    return all;
}

int bus_audit_change(struct bus_link *b, enum bus_change_kind kind, const char *name)
{
    struct bus_change request = {.kind = kind, .name = bytes_str(name)};
    int status = KITH_DONE;

    if (!getenv("KITH_MESSAGES")) /* With a directory of credentials there may be no daemon. */
        (void)connection_request(b->conn, WIRE_BUS_CHANGE, &request, WIRE_DONE, &status);
    return status;
}

/* ---- messages ---- */

bool bus_is_unroutable(struct bus_link *b, struct nats_message m)
{
    struct bus_refusal refusal;

    if (!bus_is_allowed(b, ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_STREAM)))
        return false;
    json_t *found = bus_api_try(
        b, "STREAM.NAMES", json_pack("{s:s%}", "subject", m.subject.data, m.subject.len), &refusal);
    bool ret = found && !json_array_size(json_object_get(found, "streams"));

    json_decref(found);
    return ret;
}

struct bytes bus_read_grow_marker(struct bus_link *b)
{
    bool may = bus_is_allowed(b, ACCESS_PERMISSION_READ,
                              authority_object(OBJECT_KIND_KEY, bytes_str(BUS_GROWING_KEY)));

    return may ? bus_growing_read(b->conn) : (struct bytes){0};
}

bool bus_report_if_growing(struct bus_link *b, struct bytes name)
{
    struct bytes value = bus_read_grow_marker(b);

    if (value.len)
        kith_failed(BYTES_FMT " cannot be used while the message bus grows: try again in a moment. "
                              "If that was interrupted, run again: kith bus grow " BYTES_FMT,
                    BYTES_ARG(name), BYTES_ARG(bus_growing_location(value)));
    return value.len > 0;
}

int bus_fail_unroutable(struct bus_link *b, struct bytes subject)
{
    if (bus_report_if_growing(b, subject))
        return KITH_FAILED;
    if (memchr(subject.data, '@', subject.len))
        return kith_failed("no queue accepts " BYTES_FMT
                           ": the other cluster must export it with `kith bridge export NAME "
                           "--queues QUEUE`; it appears here a few seconds later",
                           BYTES_ARG(subject));
    return kith_failed(
        "no queue or stream accepts " BYTES_FMT
        ": create one with `kith bus queue create NAME` or `kith bus stream create NAME`",
        BYTES_ARG(subject));
}

struct publish_batch {
    struct buf headers[BUS_BATCH_MAX];
    struct nats_message messages[BUS_BATCH_MAX];
    bool stored[BUS_BATCH_MAX];
    struct bus_refusal refusals[BUS_BATCH_MAX];
};

static void on_publish_ack(void *arg, size_t i, const struct nats_frame *f)
{
    struct publish_batch *batch = arg;
    json_t *response = bus_parse_response(f->payload, &batch->refusals[i]);

    batch->stored[i] = response != NULL;
    json_decref(response);
}

json_t *bus_publish(struct bus_link *b, struct nats_message m, struct bus_refusal *ret)
{
    return request_with_retries(b, m, ret, bus_is_unroutable);
}

/* Retries a message that the batch did not store, perhaps for lack of a leader. Its id prevents a duplicate. */
static int store_again(struct bus_link *b, struct nats_message m)
{
    struct bus_refusal refusal;
    json_t *response = bus_publish(b, m, &refusal);

    if (!response && refusal.code && refusal.no_responders)
        bus_fail_unroutable(b, m.subject);
    else if (!response && refusal.code == BUS_UNAVAILABLE &&
             !bus_is_allowed(b, ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_STREAM)))
        /* It may not list streams to find the cause. */
        kith_failed(BYTES_FMT " was not accepted: no queue or stream matches it, or the message "
                              "bus is temporarily unavailable",
                    BYTES_ARG(m.subject));
    else if (!response && refusal.code &&
             !(refusal.code == 404 && bus_report_if_growing(b, m.subject)))
        kith_failed(BYTES_FMT " was not accepted: %s", BYTES_ARG(m.subject), refusal.text);
    json_decref(response);
    return response ? KITH_DONE : KITH_FAILED;
}

int bus_store(struct bus_link *b, const struct bus_outgoing *messages, size_t n)
{
    struct publish_batch batch = {0};

    b->stored_n = b->stored_mask = 0;
    if (!b->nats && bus_reconnect(b))
        return KITH_FAILED;
    if (n && bus_authorize_subject(b, messages[0].subject))
        return KITH_FAILED;
    for (size_t i = 0; i < n; i++) {
        buf_append(&batch.headers[i], messages[i].headers.data, messages[i].headers.len);
        buf_printf(&batch.headers[i], "Nats-Msg-Id: %s\r\n", messages[i].id);
        batch.messages[i] = (struct nats_message){.subject = messages[i].subject,
                                                  .headers = buf_bytes(&batch.headers[i]),
                                                  .payload = messages[i].payload};
    }
    int r = nats_request_all(b->nats, batch.messages, n, on_publish_ack, &batch,
                             kith_time_min(b->deadline_us, clock_now_us() + ATTEMPT_TIMEOUT_US));
    int status = r == NATS_LOST ? bus_reconnect(b) : KITH_DONE;

    for (size_t i = 0; i < n; i++) {
        /* nats-server 2.10 remembers the id of a refused message, so a retry would not get the reason again. */
        if (status == KITH_DONE && batch.refusals[i].code == REFUSED)
            status = kith_failed(BYTES_FMT " was not accepted: %s", BYTES_ARG(messages[i].subject),
                                 batch.refusals[i].text);
        else if (status == KITH_DONE && !batch.stored[i])
            status = store_again(b, batch.messages[i]);
        b->stored_n += status == KITH_DONE;
        b->stored_mask |= (uint64_t)(status == KITH_DONE || batch.stored[i]) << i;
        buf_deinit(&batch.headers[i]);
    }
    return status;
}

static struct bytes from_base64(const json_t *text, struct arena *mem)
{
    struct bytes encoded = bytes_of(json_string_value(text), json_string_length(text)), ret = {0};

    if (encoded.len)
        (void)base64_read_copy(&ret, encoded, BASE64_STANDARD, mem);
    return ret;
}

void bus_trace_write(struct buf *headers, struct traceparent trace)
{
    if (trace.s[0])
        buf_printf(headers, "traceparent: %s\r\n", trace.s);
}

/* Clients that canonicalize headers like Go's net/http capitalize the name. */
struct traceparent bus_trace_read(const struct nats_frame *f)
{
    struct bytes lines = nats_frame_lines(f->headers);
    struct bytes value = nats_frame_header(lines, "traceparent");

    return traceparent_read(value.len ? value : nats_frame_header(lines, "Traceparent"));
}

void bus_stored_read(struct bus_stored *ret, const json_t *response, struct arena *mem)
{
    const json_t *m = json_object_get(response, "message");
    const char *to = json_string_value(json_object_get(m, "subject"));
    const char *time = json_string_value(json_object_get(m, "time"));

    *ret = (struct bus_stored){
        .subject = arena_bytes(mem, bytes_str(to ? to : "")),
        .payload = from_base64(json_object_get(m, "data"), mem),
        .headers = nats_frame_lines(from_base64(json_object_get(m, "hdrs"), mem)),
        .seq = (uint64_t)json_integer_value(json_object_get(m, "seq")),
        .time = arena_bytes(mem, bytes_str(time ? time : "")),
    };
}

/* Whether the message is missing, as opposed to the whole stream. */
static bool is_message_missing(const struct bus_refusal *refusal)
{
    return refusal->code == 404 && !strstr(refusal->text, "stream");
}

int bus_stored_parse(struct bus_stored *ret, const struct nats_frame *response, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *parsed = bus_parse_response(response->payload, &refusal);

    if (!parsed)
        return refusal.code == 404 ? BUS_NONE : BUS_READ_ERROR;
    bus_stored_read(ret, parsed, mem);
    json_decref(parsed);
    return 0;
}

int bus_stored_next(struct bus_link *b, struct bus_stored *ret, const char *stream, uint64_t seq,
                    const char *subject, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *response = bus_api_try(
        b, arena_printf(mem, "STREAM.MSG.GET.%s", stream),
        json_pack("{s:I, s:s}", "seq", (json_int_t)(seq ? seq : 1), "next_by_subj", subject),
        &refusal);

    if (!response && is_message_missing(&refusal))
        return BUS_NONE;
    if (!response && refusal.code == 404 && b->wait_end_us && bus_read_grow_marker(b).len)
        return BUS_NONE; /* A waiting reader finds the stream again after the growth. */
    if (!response && refusal.code)
        kith_failed("%s: %s", stream, refusal.text);
    if (!response)
        return BUS_READ_ERROR;
    bus_stored_read(ret, response, mem);
    json_decref(response);
    return 0;
}

int bus_stored_remove(struct bus_link *b, const char *stream, uint64_t seq, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *done =
        bus_api_try(b, arena_printf(mem, "STREAM.MSG.DELETE.%s", stream),
                    json_pack("{s:I, s:b}", "seq", (json_int_t)seq, "no_erase", 1), &refusal);

    json_decref(done);
    /* Other refusals are harmless: the message was removed meanwhile, or a response was lost. */
    if (!done && (!refusal.code || refusal.code == BUS_UNAVAILABLE))
        return kith_failed("message %llu stays in %s: %s", (unsigned long long)seq, stream,
                           refusal.text);
    return KITH_DONE;
}

/* One by one, never by STREAM.PURGE with a filter. At startup, nats-server 2.9.10 replays the purges in its log
 * without their filters, and so loses all older messages of the stream, which the other servers keep. */
int bus_stored_erase(struct bus_link *b, const char *stream, const char *subject, uint64_t max,
                     uint64_t *ret_count)
{
    struct arena mem = {0};
    struct bus_refusal refusal;
    struct bus_stored m = {0};
    uint64_t count = 0;
    json_t *info = bus_api_try(b, arena_printf(&mem, "STREAM.INFO.%s", stream), NULL, &refusal);
    int status = info || refusal.code == 404 ? KITH_DONE
                 : refusal.code              ? kith_failed("%s: %s", stream, refusal.text)
                                             : KITH_FAILED;

    while (info && status == KITH_DONE && count < max) {
        arena_reset(&mem);
        bus_reset_deadline(b);
        int r = bus_stored_next(b, &m, stream, m.seq + 1, subject, &mem);

        if (r == BUS_NONE)
            break;
        status = r ? KITH_FAILED : bus_stored_remove(b, stream, m.seq, &mem);
        count += status == KITH_DONE;
    }
    if (ret_count)
        *ret_count = count;
    json_decref(info);
    arena_deinit(&mem);
    return status;
}

bool bus_is_internal(const char *stream)
{
    return strcmp(stream, BUS_DEAD) == 0 || strncmp(stream, "KITH-", 5) == 0 ||
           strncmp(stream, "KV_KITH-", 8) == 0 || strncmp(stream, "$MQTT_", 6) == 0;
}

bool bus_is_queue(const json_t *info)
{
    const char *retention =
        json_string_value(json_object_get(json_object_get(info, "config"), "retention"));

    return retention && strcmp(retention, "workqueue") == 0;
}
