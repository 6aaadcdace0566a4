/* JetStream API requests, and publishing to streams. */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/server/bus_growing.h"
#include "lib/base/base64.h"

#include <stdlib.h>
#include <string.h>

#define ATTEMPT_US (2 * KITH_SEC)
#define LONG_US    (10 * KITH_SEC) /* In a long wait, reconnect after this much silence. */
#define PAGE       256             /* Streams per response. */
#define REFUSED    400
/* JetStream error codes. NO_PEERS: servers that have just started have not found each other yet. */
#define NO_PEERS      10005
#define STORE_FULL    10077 /* "maximum messages exceeded" and similar. */
#define ID_IN_PROCESS 10158 /* A message with this id is still being replicated. */
#define TOO_MANY      429   /* HTTP status. */
#define NO_LEADER     "the message bus is temporarily unavailable: see `kith logs kith-nats`"

/* ---- requests ---- */

static void refuse(struct bus_refusal *ret, int code, const char *text)
{
    ret->code = code;
    ret->nobody = false;
    snprintf(ret->text, sizeof(ret->text), "%s", text ? text : "refused");
}

/* nats-server 2.10 reports a duplicate without a sequence number while the first copy is still being replicated,
 * which may yet fail. */
static bool is_false_duplicate(const json_t *answer)
{
    return json_is_true(json_object_get(answer, "duplicate")) &&
           !json_integer_value(json_object_get(answer, "seq"));
}

static int code_of(const json_t *error)
{
    int code = (int)json_integer_value(json_object_get(error, "code"));
    json_int_t which = json_integer_value(json_object_get(error, "err_code"));
    const char *text = json_string_value(json_object_get(error, "description"));

    /* A full stream uses the same status as servers that have no leader yet or are loading their accounts. */
    if (which == STORE_FULL)
        return REFUSED;
    if (which == NO_PEERS && text && strstr(text, BUS_NO_ROOM))
        return REFUSED;
    return which == NO_PEERS || which == ID_IN_PROCESS || code == TOO_MANY ? BUS_UNAVAILABLE : code;
}

json_t *bus_accept(struct bytes text, struct bus_refusal *ret)
{
    json_t *answer = json_loadb((const char *)text.data, text.len, JSON_ALLOW_NUL, NULL);
    json_t *error = json_object_get(answer, "error");

    if (error)
        refuse(ret, code_of(error), json_string_value(json_object_get(error, "description")));
    else if (!json_is_object(answer))
        refuse(ret, BUS_UNAVAILABLE, "its response is not JSON");
    else if (is_false_duplicate(answer))
        refuse(ret, BUS_UNAVAILABLE, "a message with this id is not stored yet");
    else
        return answer;
    json_decref(answer);
    return NULL;
}

/* Makes one attempt. The code BUS_UNAVAILABLE means that the request may be retried. */
static json_t *once(struct bus_link *b, struct nats_message m, struct bus_refusal *ret)
{
    struct nats_frame f;

    if (!b->nats && bus_open_again(b)) {
        refuse(ret, 0, "the connection was lost");
        return NULL;
    }
    if (bus_need_subject(b, m.subject)) {
        refuse(ret, 0, "permission denied");
        return NULL;
    }
    int r = nats_request(b->nats, m, &f, kith_time_min(b->until_us, clock_now_us() + ATTEMPT_US));
    bool roams =
        b->roams && nats_server(b->nats)->clustered && clock_now_us() + ATTEMPT_US < b->until_us;

    if (r == NATS_LATE && !b->end_us && !roams) {
        refuse(ret, BUS_UNAVAILABLE, "it does not answer in time");
    } else if (r) { /* When roaming or in a long wait, a timeout counts as a lost connection. */
        refuse(ret, bus_open_again(b) ? 0 : BUS_UNAVAILABLE, "the connection was lost");
    } else if (nats_frame_status(&f)) {
        refuse(ret, (int)nats_frame_status(&f), "nothing subscribes to this subject");
        ret->nobody = true;
    } else {
        return bus_accept(f.payload, ret);
    }
    return NULL;
}

int bus_request(struct bus_link *b, struct nats_message m, struct nats_frame *ret,
                int (*request)(struct nats *n, struct nats_message m, struct nats_frame *ret,
                               kith_time until_us))
{
    if (bus_need_subject(b, m.subject))
        return KITH_FAILED;
    for (;;) {
        kith_time until_us = b->end_us ? clock_now_us() + LONG_US : b->until_us;
        int r = request(b->nats, m, ret, kith_time_min(until_us, b->until_us));

        if (r == 0 && nats_frame_status(ret) != BUS_UNAVAILABLE)
            return KITH_DONE;
        if (r && bus_open_again(b))
            return KITH_FAILED;
        if (clock_now_us() >= b->until_us)
            return bus_failed(b, NATS_LATE);
        ask_pause();
    }
}

static json_t *again_and_again(struct bus_link *b, struct nats_message m, struct bus_refusal *ret,
                               bool (*ends)(struct bus_link *b, struct nats_message m))
{
    for (;;) {
        json_t *answer = once(b, m, ret);

        if (answer || ret->code != BUS_UNAVAILABLE || (ends && ends(b, m)))
            return answer;
        /* A stream without a leader has no responders either. */
        if (clock_now_us() >= b->until_us) {
            refuse(ret, BUS_UNAVAILABLE, NO_LEADER);
            return NULL;
        }
        ask_pause();
    }
}

json_t *bus_try(struct bus_link *b, const char *what, json_t *body, struct bus_refusal *ret)
{
    struct buf subject = {0};
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;

    buf_printf(&subject, "$JS.API.%s", what);
    json_t *answer = again_and_again(
        b,
        (struct nats_message){.subject = buf_bytes(&subject),
                              .payload = text ? bytes_str(text) : (struct bytes){0}},
        ret, /* ends= */ NULL);

    free(text);
    json_decref(body);
    buf_deinit(&subject);
    return answer;
}

json_t *bus_ask(struct bus_link *b, const char *what, json_t *body)
{
    struct bus_refusal refusal;
    json_t *answer = bus_try(b, what, body, &refusal);

    if (!answer && refusal.code)
        kith_failed("%s", refusal.text);
    return answer;
}

int bus_do(struct bus_link *b, const char *what, const char *name, json_t *body)
{
    struct buf all = {0};

    buf_printf(&all, "%s.%s", what, name);
    json_t *done = bus_ask(b, buf_cstr(&all), body);

    buf_deinit(&all);
    json_decref(done);
    return done ? KITH_DONE : KITH_FAILED;
}

json_t *bus_list_streams(struct bus_link *b)
{
    json_t *all = json_array();

    for (size_t n = PAGE; n == PAGE;) {
        json_t *page = bus_ask(b, "STREAM.LIST",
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

int bus_announce(struct bus_link *b, enum bus_change_kind kind, const char *name)
{
    struct bus_change request = {.kind = kind, .name = bytes_str(name)};
    int status = KITH_DONE;

    if (!getenv("KITH_MESSAGES")) /* With a directory of credentials there may be no daemon. */
        (void)connection_request(b->conn, WIRE_BUS_CHANGE, &request, WIRE_DONE, &status);
    return status;
}

/* ---- messages ---- */

bool bus_is_for_nobody(struct bus_link *b, struct nats_message m)
{
    struct bus_refusal refusal;

    if (!bus_may(b, ACCESS_RIGHT_SEE, authority_all(OBJECT_KIND_STREAM)))
        return false;
    json_t *found = bus_try(
        b, "STREAM.NAMES", json_pack("{s:s%}", "subject", m.subject.data, m.subject.len), &refusal);
    bool ret = found && !json_array_size(json_object_get(found, "streams"));

    json_decref(found);
    return ret;
}

struct bytes bus_growth(struct bus_link *b)
{
    bool may =
        bus_may(b, ACCESS_RIGHT_READ, authority_one(OBJECT_KIND_KEY, bytes_str(BUS_GROWING_KEY)));

    return may ? bus_growing_read(b->conn) : (struct bytes){0};
}

bool bus_growing_told(struct bus_link *b, struct bytes name)
{
    struct bytes value = bus_growth(b);

    if (value.len)
        kith_failed(BYTES_FMT " cannot be used while the message bus grows: try again in a moment. "
                              "If that was interrupted, run again: kith messages grow " BYTES_FMT,
                    BYTES_ARG(name), BYTES_ARG(bus_growing_place(value)));
    return value.len > 0;
}

int bus_for_nobody(struct bus_link *b, struct bytes subject)
{
    if (bus_growing_told(b, subject))
        return KITH_FAILED;
    if (memchr(subject.data, '@', subject.len))
        return kith_failed("no queue accepts " BYTES_FMT
                           ": the other cluster must export it with `kith bridge export NAME "
                           "--queues QUEUE`; it appears here a few seconds later",
                           BYTES_ARG(subject));
    return kith_failed("no queue or stream accepts " BYTES_FMT
                       ": create one with `kith queue new NAME` or `kith stream new NAME`",
                       BYTES_ARG(subject));
}

struct together {
    struct buf headers[BUS_TOGETHER];
    struct nats_message messages[BUS_TOGETHER];
    bool kept[BUS_TOGETHER];
};

static void take_kept(void *arg, size_t i, const struct nats_frame *f)
{
    struct bus_refusal refusal;
    json_t *answer = bus_accept(f->payload, &refusal);

    ((struct together *)arg)->kept[i] = answer != NULL;
    json_decref(answer);
}

json_t *bus_publish(struct bus_link *b, struct nats_message m, struct bus_refusal *ret)
{
    return again_and_again(b, m, ret, bus_is_for_nobody);
}

/* Retries a message that the batch did not store, perhaps for lack of a leader. Its id prevents a duplicate. */
static int store_again(struct bus_link *b, struct nats_message m)
{
    struct bus_refusal refusal;
    json_t *answer = bus_publish(b, m, &refusal);

    if (!answer && refusal.code && refusal.nobody)
        bus_for_nobody(b, m.subject);
    else if (!answer && refusal.code == BUS_UNAVAILABLE &&
             !bus_may(b, ACCESS_RIGHT_SEE, authority_all(OBJECT_KIND_STREAM)))
        /* It may not list streams to find the cause. */
        kith_failed(BYTES_FMT " was not accepted: no queue or stream matches it, or the message "
                              "bus is temporarily unavailable",
                    BYTES_ARG(m.subject));
    else if (!answer && refusal.code && !(refusal.code == 404 && bus_growing_told(b, m.subject)))
        kith_failed(BYTES_FMT " was not accepted: %s", BYTES_ARG(m.subject), refusal.text);
    json_decref(answer);
    return answer ? KITH_DONE : KITH_FAILED;
}

int bus_store(struct bus_link *b, const struct bus_letter *letters, size_t n)
{
    struct together t = {0};

    b->stored = b->kept = 0;
    if (!b->nats && bus_open_again(b))
        return KITH_FAILED;
    if (n && bus_need_subject(b, letters[0].subject))
        return KITH_FAILED;
    for (size_t i = 0; i < n; i++) {
        buf_append(&t.headers[i], letters[i].headers.data, letters[i].headers.len);
        buf_printf(&t.headers[i], "Nats-Msg-Id: %s\r\n", letters[i].id);
        t.messages[i] = (struct nats_message){.subject = letters[i].subject,
                                              .headers = buf_bytes(&t.headers[i]),
                                              .payload = letters[i].payload};
    }
    int r = nats_request_all(b->nats, t.messages, n, take_kept, &t,
                             kith_time_min(b->until_us, clock_now_us() + ATTEMPT_US));
    int status = r == NATS_LOST ? bus_open_again(b) : KITH_DONE;

    for (size_t i = 0; i < n; i++) {
        if (status == KITH_DONE && !t.kept[i])
            status = store_again(b, t.messages[i]);
        b->stored += status == KITH_DONE;
        b->kept |= (uint64_t)(status == KITH_DONE || t.kept[i]) << i;
        buf_deinit(&t.headers[i]);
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

static void read_stored(struct bus_stored *ret, const json_t *answer, struct arena *mem)
{
    const json_t *m = json_object_get(answer, "message");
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
static bool is_none(const struct bus_refusal *refusal)
{
    return refusal->code == 404 && !strstr(refusal->text, "stream");
}

int bus_stored_read(struct bus_stored *ret, const struct nats_frame *answer, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *says = bus_accept(answer->payload, &refusal);

    if (!says)
        return refusal.code == 404 ? BUS_NONE : BUS_WRONG;
    read_stored(ret, says, mem);
    json_decref(says);
    return 0;
}

int bus_stored_next(struct bus_link *b, struct bus_stored *ret, const char *stream, uint64_t seq,
                    const char *subject, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *answer = bus_try(
        b, arena_printf(mem, "STREAM.MSG.GET.%s", stream),
        json_pack("{s:I, s:s}", "seq", (json_int_t)(seq ? seq : 1), "next_by_subj", subject),
        &refusal);

    if (!answer && is_none(&refusal))
        return BUS_NONE;
    if (!answer && refusal.code == 404 && b->end_us && bus_growth(b).len)
        return BUS_NONE; /* A waiting reader finds the stream again after the growth. */
    if (!answer && refusal.code)
        kith_failed("%s: %s", stream, refusal.text);
    if (!answer)
        return BUS_WRONG;
    read_stored(ret, answer, mem);
    json_decref(answer);
    return 0;
}

bool bus_is_own(const char *stream)
{
    return strcmp(stream, BUS_DEAD) == 0 || strncmp(stream, "KITH-", 5) == 0 ||
           strncmp(stream, "KV_KITH-", 8) == 0 || strncmp(stream, "$MQTT_", 6) == 0;
}

bool bus_is_queue(const json_t *info)
{
    const char *kept =
        json_string_value(json_object_get(json_object_get(info, "config"), "retention"));

    return kept && strcmp(kept, "workqueue") == 0;
}
