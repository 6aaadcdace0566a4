#include "addons/bus/queues/bus_send.h"

#include "addons/bus/queues/bus_streams.h"
#include "lib/base/subject.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HEADER_RESERVE 1024 /* Bytes reserved for headers, including the id. */
#define NAME_BYTES     96   /* Longest name of a queue or stream, with @CLUSTER. */
#define READ_SIZE      65536

static int check_size(const struct bus_link *b, size_t len)
{
    uint64_t limit = nats_server(b->nats)->payload_max;

    limit -= limit > HEADER_RESERVE ? HEADER_RESERVE : 0;
    return len <= limit ? KITH_DONE
                        : kith_failed("a message of %zu bytes is too large: the limit is %llu", len,
                                      (unsigned long long)limit);
}

struct destination {
    struct buf subject, headers, id;
};

static int store_one(struct bus_link *b, const struct destination *to, struct bytes payload,
                     const char *id)
{
    struct ulid fresh = connection_new_id();
    struct ulid_text text = ulid_text(&fresh);
    struct bus_outgoing message = {.subject = buf_bytes(&to->subject),
                                   .headers = buf_bytes(&to->headers),
                                   .payload = payload,
                                   .id = id ? id : text.s};

    bus_reset_deadline(b);
    return check_size(b, payload.len) ? KITH_FAILED : bus_store(b, &message, 1);
}

static int send_stdin(struct bus_link *b, const struct destination *to, const char *id)
{
    uint64_t limit = nats_server(b->nats)->payload_max;
    struct buf text = {0};
    size_t got;

    do {
        buf_reserve(&text, READ_SIZE);
        got = fread(text.data + text.len, 1, READ_SIZE, stdin);
        text.len += got;
    } while (got && text.len <= limit);
    int status = ferror(stdin) ? kith_failed("cannot read the message: %s", strerror(errno))
                               : store_one(b, to, buf_bytes(&text), id);

    buf_deinit(&text);
    return status;
}

/* Strips a byte-order mark from the first line, and a trailing CR from any line. */
static struct bytes trim_line(struct bytes line, bool first)
{
    struct bytes bom = bytes_str("\xEF\xBB\xBF");

    if (first && bytes_starts(line, bom))
        line = bytes_of(line.data + bom.len, line.len - bom.len);
    line.len -= line.len && line.data[line.len - 1] == '\r';
    return line;
}

/* Adds the number of stored lines to *stored_n. */
static int store_batch(struct bus_link *b, const struct bus_outgoing *messages, size_t n,
                       uint64_t *stored_n)
{
    bus_reset_deadline(b);
    int status = bus_store(b, messages, n);

    *stored_n += b->stored_n;
    return status;
}

/* Publishes the complete lines of `text` in batches, and removes them. If `ended`, also publishes a last line
 * without a newline. */
static int store_lines(struct bus_link *b, const struct destination *to, struct buf *text,
                       bool ended, uint64_t *stored_n)
{
    struct bus_outgoing messages[BUS_BATCH_MAX];
    struct ulid_text ids[BUS_BATCH_MAX];
    size_t at = 0, n = 0;
    int status = KITH_DONE;

    while (status == KITH_DONE && at < text->len) {
        const uint8_t *end = memchr(text->data + at, '\n', text->len - at);
        size_t len = end ? (size_t)(end - text->data) - at : text->len - at;
        struct ulid fresh = connection_new_id();

        status = check_size(b, len);
        if (status || (!end && !ended))
            break;
        ids[n] = ulid_text(&fresh);
        messages[n] = (struct bus_outgoing){
            .subject = buf_bytes(&to->subject),
            .headers = buf_bytes(&to->headers),
            .payload = trim_line(bytes_of(text->data + at, len), !*stored_n && !n),
            .id = ids[n].s};
        at += len + (end != NULL);
        if (++n == BUS_BATCH_MAX) {
            status = store_batch(b, messages, n, stored_n);
            n = 0;
        }
    }
    if (status == KITH_DONE && n)
        status = store_batch(b, messages, n, stored_n);
    memmove(text->data, text->data + at, text->len - at);
    text->len -= at;
    return status;
}

/* Publishes the lines of each read before the next read, which may block. */
static int send_lines(struct bus_link *b, const struct destination *to)
{
    struct buf text = {0};
    int status = KITH_DONE;
    uint64_t stored_n = 0;
    ssize_t got = 1;

    while (status == KITH_DONE && got) {
        buf_reserve(&text, READ_SIZE);
        got = read(STDIN_FILENO, text.data + text.len, READ_SIZE);
        if (got < 0 && errno != EINTR)
            status = kith_failed("cannot read standard input: %s", strerror(errno));
        text.len += got > 0 ? (size_t)got : 0;
        if (status == KITH_DONE && got >= 0)
            status = store_lines(b, to, &text, /* ended= */ got == 0, &stored_n);
    }
    if (status)
        kith_progress("the first %" PRIu64
                      " lines were accepted; up to %d of those after them may have been, too",
                      stored_n, BUS_BATCH_MAX - 1);
    buf_deinit(&text);
    return status;
}

/* Fails if `to` is a local copy of another cluster's stream. Only replication may write to such a copy. */
static int check_not_copy(struct bus_link *b, const char *to)
{
    struct bytes name = bytes_of(to, strcspn(to, "."));
    bool remote = memchr(name.data, '@', name.len) != NULL;
    struct bus_refusal refusal;
    char what[160];

    if (!remote || !subject_is_stream(name) || name.len > NAME_BYTES ||
        !bus_is_allowed(b, ACCESS_PERMISSION_SEE, authority_object(OBJECT_KIND_STREAM, name)))
        return KITH_DONE;
    snprintf(what, sizeof(what), "STREAM.INFO." BYTES_FMT, BYTES_ARG(name));
    json_t *info = bus_api_try(b, what, NULL, &refusal);
    bool copy = info && (!bus_is_queue(info) || strstr(strchr(what, '@'), BUS_STANDBY));

    json_decref(info);
    if (copy)
        return kith_failed(BYTES_FMT " is a copy: send to its original, in the other cluster",
                           BYTES_ARG(name));
    return info || refusal.code ? KITH_DONE : KITH_FAILED;
}

/* Resolves the name of a queue or stream to its first subject. Anything else is used as a subject. */
static int find_subject(struct bus_link *b, const char *to, const char *priority, struct buf *ret)
{
    struct bus_refusal refusal;
    char what[160];

    buf_str(ret, to);
    if (!subject_is_stream(bytes_str(to)) || strlen(to) > NAME_BYTES)
        return KITH_DONE;
    if (!priority && !bus_is_allowed(b, ACCESS_PERMISSION_SEE,
                                     authority_object(OBJECT_KIND_STREAM, bytes_str(to))))
        return KITH_DONE;
    snprintf(what, sizeof(what), "STREAM.INFO.%s", to);
    json_t *info = bus_api_try(b, what, NULL, &refusal);
    const char *first = json_string_value(
        json_array_get(json_object_get(json_object_get(info, "config"), "subjects"), 0));
    int status = info || refusal.code == 404 ? KITH_DONE
                 : refusal.code              ? kith_failed("%s: %s", to, refusal.text)
                                             : KITH_FAILED;

    bool ranked = bus_has_priorities(info);

    if (first && bytes_starts(bytes_str(first), bytes_str(BUS_PARKED "."))) {
        status =
            bus_report_if_growing(b, bytes_str(to))
                ? KITH_FAILED
                : kith_failed(
                      "%s accepts no messages while the message bus grows: try again in a moment",
                      to);
    } else if (first && strncmp(first, BUS_CLOSED, strlen(BUS_CLOSED)) == 0) {
        status = kith_failed(
            strchr(to, '@')
                ? "%s is closed: it is no longer exported, or a residency rule blocks it"
                : "%s is closed: its realm has moved to another cluster, see `kith realm ls`",
            to);
    } else if (first && priority) {
        status = ranked
                     ? KITH_DONE
                     : kith_failed(
                           "%s has no priorities: only a new queue can have them, with `kith bus "
                           "queue create NAME --priorities`",
                           to);
        buf_printf(ret, ".%s", priority);
    } else if (first && strpbrk(first, "*>")) {
        status = kith_failed("%s accepts %s: name one of these subjects", to, first);
    } else if (first) {
        buf_reset(ret);
        buf_str(ret, first);
    }
    json_decref(info);
    return status;
}

/* Redirects the message to the stream of delayed messages, after checking that a stream accepts its final subject. */
static int add_delay(struct bus_link *b, struct destination *to, int64_t delay_ms)
{
    struct buf subject = {0};

    /* The stream of delayed messages would be recreated. */
    if (bus_report_if_growing(b, buf_bytes(&to->subject)))
        return KITH_FAILED;
    bool unroutable =
        bus_is_unroutable(b, (struct nats_message){.subject = buf_bytes(&to->subject)});
    int status = unroutable ? bus_fail_unroutable(b, buf_bytes(&to->subject)) : KITH_DONE;

    if (!unroutable &&
        bus_is_allowed(b, ACCESS_PERMISSION_RUN, authority_wildcard(OBJECT_KIND_ANY)))
        status = bus_dead_prepare(b);
    buf_printf(&subject, "later." BYTES_FMT, BYTES_ARG(buf_bytes(&to->subject)));
    buf_deinit(&to->subject);
    to->subject = subject;
    buf_printf(&to->headers, "Later-After: %lldms\r\n", (long long)delay_ms);
    return status;
}

int bus_send(struct bus_link *b, const struct bus_send_options *s)
{
    const char *id = s->id;
    struct destination to = {0};
    int status = check_not_copy(b, s->to);

    if (status == KITH_DONE)
        status = find_subject(b, s->to, s->priority, &to.subject);
    if (status == KITH_DONE && s->delayed)
        status = add_delay(b, &to, s->delay_ms);
    /* The delayed messages of all queues share one stream, so qualify the id. */
    if (id && s->delayed) {
        buf_printf(&to.id, BYTES_FMT " %s", BYTES_ARG(buf_bytes(&to.subject)), id);
        id = buf_cstr(&to.id);
    }
    bus_trace_write(&to.headers, connection_trace());
    if (status == KITH_DONE && s->lines)
        status = send_lines(b, &to);
    else if (status == KITH_DONE && !s->text)
        status = send_stdin(b, &to, id);
    else if (status == KITH_DONE)
        status = store_one(b, &to, bytes_str(s->text), id);
    buf_deinit(&to.subject);
    buf_deinit(&to.headers);
    buf_deinit(&to.id);
    return status;
}
