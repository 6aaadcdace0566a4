#include "core/mesh/requests.h"

#include "core/mesh/haproxy_ingress.h"
#include "lib/base/ascii.h"

#include <string.h>

#define SERVER_ERRORS 500u
#define US_PER_MS     1000u

struct bytes request_next_part(struct bytes *rest, char separator)
{
    if (!rest->len)
        return *rest;
    const uint8_t *end = memchr(rest->data, separator, rest->len);
    size_t len = end ? (size_t)(end - rest->data) : rest->len;
    struct bytes part = bytes_of(rest->data, len);

    len += end != NULL;
    *rest = bytes_of(rest->data + len, rest->len - len);
    return part;
}

static struct bytes next_word(struct bytes *rest)
{
    return request_next_part(rest, ' ');
}

static bool read_number(struct bytes text, uint32_t *ret)
{
    uint64_t value = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (!ascii_is_digit(text.data[i]) || value > UINT32_MAX)
            return false;
        value = 10 * value + (uint64_t)(text.data[i] - '0');
    }
    *ret = value > UINT32_MAX ? UINT32_MAX : (uint32_t)value;
    return text.len > 0;
}

/*
 * `state` is HAProxy's "session state at disconnection". The first letter is the cause: C or c for the client, S or s
 * for the server (lower case is a timeout). The second is the phase: Q while queued, D during the data transfer.
 */
static enum request_outcome classify_outcome(struct bytes state, uint32_t status, bool served)
{
    uint8_t cause = state.len ? state.data[0] : '-', phase = state.len > 1 ? state.data[1] : '-';

    if (cause == 'C' || cause == 'c')
        return REQUEST_ABORTED;
    if (!served || phase == 'Q')
        return REQUEST_REFUSED;
    /* In TCP mode (status 0), a server may close the connection during the data phase. */
    if (status >= SERVER_ERRORS || (cause == 'S' && (status || phase != 'D')) || cause == 's')
        return REQUEST_FAILED;
    return REQUEST_GOOD;
}

static enum request_origin origin_of(struct bytes caller)
{
    if (!caller.len)
        return REQUEST_NO_ORIGIN;
    return bytes_starts(caller, bytes_str("_in")) ? REQUEST_INGRESS : REQUEST_INTERNAL;
}

/* Parses a log line of the ingress: see haproxy_ingress.c. */
static int read_unanswered(struct request *ret, struct bytes backend, struct bytes code)
{
    size_t skip = strlen(HAPROXY_INGRESS_BACKEND);

    if (!bytes_starts(ret->state, bytes_str("S")) || !read_number(code, &ret->status))
        return REQUEST_BAD; /* the client gave up, which the service's frontend logs */
    backend = bytes_of(backend.data + skip, backend.len - skip);
    ret->service = ret->served_by = request_next_part(&backend, '.');
    ret->outcome = REQUEST_FAILED;
    ret->unanswered = true;
    return 0;
}

/* Removes the fields for the access log, which only the lines of the ingress have. Returns whether there were any. */
static bool cut_access_fields(struct bytes *line)
{
    struct bytes rest = *line;

    *line = request_next_part(&rest, '|');
    line->len -= rest.len && line->len;
    return rest.len > 0;
}

int request_read(struct request *ret, struct bytes line)
{
    bool by_ingress = cut_access_fields(&line);
    struct bytes service = next_word(&line), backend = next_word(&line);
    struct bytes server = next_word(&line), code = next_word(&line);
    struct bytes state = next_word(&line), retries = next_word(&line), latency = next_word(&line);
    struct bytes unit = next_word(&line), queued = next_word(&line), seq = next_word(&line);
    struct bytes caller = next_word(&line);
    bool forwarded = bytes_starts(backend, bytes_str(".again."));
    uint32_t status = 0, queued_ms = 0;

    *ret = (struct request){.state = state, .origin = origin_of(caller)};
    if (bytes_starts(backend, bytes_str(HAPROXY_INGRESS_BACKEND)))
        return read_unanswered(ret, backend, code);
    ret->direct = by_ingress;
    if (line.len && line.data[0] != '-')
        ret->span = line;
    const uint8_t *dot = backend.len ? memchr(backend.data, '.', backend.len) : NULL;
    size_t len = dot ? (size_t)(dot - backend.data) : backend.len;

    ret->service = service;
    ret->served_by = bytes_of(backend.data, len);
    if (dot && !forwarded && !read_number(bytes_of(dot + 1, backend.len - len - 1), &ret->canary))
        return REQUEST_BAD;
    if (retries.len && retries.data[0] == '+') /* the last retry went to another server */
        retries = bytes_of(retries.data + 1, retries.len - 1);
    if (!ret->service.len || !state.len || !read_number(retries, &ret->retries))
        return REQUEST_BAD;
    (void)read_number(code, &status); /* HAProxy logs -1 if there was no response */
    ret->status = status;
    if (ulid_parse(&ret->server, server))
        ret->server = (struct ulid){0};
    ret->outcome = classify_outcome(state, status, !ulid_is_zero(&ret->server));
    ret->endpoint_5xx =
        ret->outcome == REQUEST_FAILED && status >= SERVER_ERRORS && state.data[0] == '-';
    if (!read_number(seq, &ret->log_seq))
        ret->log_seq = 0;
    ret->timed = read_number(latency, &ret->latency_us);
    if (bytes_equal_str(unit, "ms"))
        ret->latency_us =
            ret->latency_us < UINT32_MAX / US_PER_MS ? ret->latency_us * US_PER_MS : UINT32_MAX;
    if (read_number(queued, &queued_ms) && queued_ms < ret->latency_us / US_PER_MS)
        ret->latency_us -= queued_ms * US_PER_MS;
    return forwarded ? REQUEST_FORWARDED : 0;
}

/* ---- spans ---- */

#define TIME_DIGITS_MAX 16 /* microseconds until the year 2286 */

/* Empty if HAProxy had no value. */
static struct bytes read_text(struct bytes hex, struct arena *mem)
{
    uint8_t *text = arena_alloc(mem, hex.len / 2 + 1);

    return bytes_of(text, ascii_read_hex(hex, text, hex.len / 2) ? hex.len / 2 : 0);
}

static bool read_time(struct bytes text, kith_time *ret)
{
    uint64_t us = 0;
    bool ok = text.len <= TIME_DIGITS_MAX && ascii_read_number(text, INT64_MAX, &us);

    *ret = (kith_time)us;
    return ok;
}

/* TRACE:SPAN:PARENT:START:METHOD:SCHEME:HOST:PATH END, see haproxy_trace.c. */
int request_read_span(struct request_span *ret, const struct request *r, struct arena *mem)
{
    struct bytes end = r->span, parts = next_word(&end);
    struct bytes trace = request_next_part(&parts, ':'), id = request_next_part(&parts, ':');
    struct bytes parent = request_next_part(&parts, ':'), start = request_next_part(&parts, ':');

    *ret = (struct request_span){0};
    if (!ascii_read_hex(trace, ret->trace, sizeof(ret->trace)) ||
        !ascii_read_hex(id, ret->id, sizeof(ret->id)) || !read_time(start, &ret->start_us) ||
        !read_time(end, &ret->end_us))
        return REQUEST_BAD;
    if (ret->end_us < ret->start_us) /* the clock was set back */
        ret->end_us = ret->start_us;
    ret->has_parent = ascii_read_hex(parent, ret->parent, sizeof(ret->parent));
    ret->method = read_text(request_next_part(&parts, ':'), mem);
    ret->scheme = read_text(request_next_part(&parts, ':'), mem);
    ret->host = read_text(request_next_part(&parts, ':'), mem);
    struct bytes path = read_text(parts, mem);

    ret->path = request_next_part(&path, ';'); /* parameters such as jsessionid are credentials */
    ret->path_truncated = ret->path.len > REQUEST_PATH_MAX;
    if (ret->path_truncated)
        ret->path.len = REQUEST_PATH_MAX;
    return 0;
}
