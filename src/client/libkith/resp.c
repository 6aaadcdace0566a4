#include "client/libkith/resp.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CHUNK_BYTES 4096
#define LINE_MAX    65536
#define BODY_MAX    (INT64_C(512) << 20) /* Redis's own limit */

void resp_close(struct resp *r)
{
    if (r->fd >= 0)
        close(r->fd);
    r->fd = -1;
    r->in_at = r->in_len = r->out_len = 0;
}

void resp_free(struct resp *r)
{
    resp_close(r);
    free(r->in);
    free(r->out);
}

static bool close_and_fail(struct resp *r)
{
    resp_close(r);
    return false;
}

static bool reserve_capacity(char **data, size_t *capacity, size_t wanted)
{
    size_t size = *capacity ? *capacity : CHUNK_BYTES;

    while (size < wanted)
        size *= 2;
    char *more = size == *capacity ? *data : realloc(*data, size);

    if (!more)
        return false;
    *data = more;
    *capacity = size;
    return true;
}

static bool wait_ready(const struct resp *r, short events, int timeout_ms)
{
    struct pollfd p = {.fd = r->fd, .events = events};
    int n;

    do {
        n = poll(&p, 1, timeout_ms);
    } while (n < 0 && errno == EINTR);
    return n > 0;
}

/* ---- connecting ---- */

static bool connect_to(struct resp *r, const struct addrinfo *a)
{
    int one = 1, error = 0;
    socklen_t len = sizeof(error);

    r->fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (r->fd < 0)
        return false;
    setsockopt(r->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (connect(r->fd, a->ai_addr, a->ai_addrlen) && errno != EINPROGRESS)
        return close_and_fail(r);
    if (!wait_ready(r, POLLOUT, r->timeout_ms) ||
        getsockopt(r->fd, SOL_SOCKET, SO_ERROR, &error, &len))
        return close_and_fail(r);
    return error == 0 || close_and_fail(r);
}

bool resp_open(struct resp *r, const char *addr, uint16_t port)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *all;
    char text[8];
    bool ok = false;

    resp_close(r);
    snprintf(text, sizeof(text), "%u", port);
    if (getaddrinfo(addr, text, &hints, &all))
        return false;
    for (const struct addrinfo *a = all; a && !ok; a = a->ai_next)
        ok = connect_to(r, a);
    freeaddrinfo(all);
    return ok;
}

/* ---- sending ---- */

static bool append_output(struct resp *r, const void *data, size_t len)
{
    if (r->fd < 0 || !reserve_capacity(&r->out, &r->out_capacity, r->out_len + len))
        return close_and_fail(r);
    if (len)
        memcpy(r->out + r->out_len, data, len);
    r->out_len += len;
    return true;
}

void resp_add(struct resp *r, size_t n, const void *const *words, const size_t *lens)
{
    char head[32];
    bool ok = append_output(r, head, (size_t)snprintf(head, sizeof(head), "*%zu\r\n", n));

    for (size_t i = 0; ok && i < n; i++)
        ok = append_output(r, head, (size_t)snprintf(head, sizeof(head), "$%zu\r\n", lens[i])) &&
             append_output(r, words[i], lens[i]) && append_output(r, "\r\n", 2);
}

bool resp_send(struct resp *r)
{
    size_t sent = 0;

    while (r->fd >= 0 && sent < r->out_len) {
        ssize_t n = send(r->fd, r->out + sent, r->out_len - sent, MSG_NOSIGNAL);

        if (n > 0)
            sent += (size_t)n;
        else if (errno != EINTR && (errno != EAGAIN || !wait_ready(r, POLLOUT, r->timeout_ms)))
            return close_and_fail(r);
    }
    r->out_len = 0;
    return r->fd >= 0;
}

/* ---- receiving ---- */

/* Reads until `len` bytes are buffered at in_at. May move the buffered data. */
static bool fill_input(struct resp *r, size_t len)
{
    if (r->in_at && r->in_len - r->in_at < len) {
        memmove(r->in, r->in + r->in_at, r->in_len - r->in_at);
        r->in_len -= r->in_at;
        r->in_at = 0;
    }
    while (r->in_len - r->in_at < len) {
        if (!reserve_capacity(&r->in, &r->in_capacity, len + CHUNK_BYTES))
            return close_and_fail(r);
        ssize_t n = recv(r->fd, r->in + r->in_len, r->in_capacity - r->in_len, 0);

        if (n > 0)
            r->in_len += (size_t)n;
        else if (n == 0 ||
                 (errno != EINTR && (errno != EAGAIN || !wait_ready(r, POLLIN, r->timeout_ms))))
            return close_and_fail(r);
    }
    return true;
}

/* Buffers one line: a type byte, its content and CRLF. */
static bool read_line(struct resp *r, size_t *ret_len)
{
    for (size_t len = 2;; len++) {
        if (len > LINE_MAX || !fill_input(r, len + 1))
            return close_and_fail(r);
        if (r->in[r->in_at + len] == '\n' && r->in[r->in_at + len - 1] == '\r') {
            *ret_len = len + 1;
            return true;
        }
    }
}

static bool read_body(struct resp *r, struct resp_value *ret)
{
    if (ret->number < 0) /* RESP2's null */
        return true;
    if (ret->number > BODY_MAX || !fill_input(r, (size_t)ret->number + 2))
        return close_and_fail(r);
    ret->kind = RESP_BYTES;
    ret->bytes = r->in + r->in_at;
    ret->len = (size_t)ret->number;
    r->in_at += ret->len + 2;
    return true;
}

static bool read_value(struct resp *r, struct resp_value *ret, bool *ret_pushed)
{
    size_t len;

    *ret = (struct resp_value){.kind = RESP_NONE};
    *ret_pushed = false;
    if (r->fd < 0 || !read_line(r, &len))
        return false;
    const char *line = r->in + r->in_at;

    ret->number = strtoll(line + 1, NULL, 10); /* stops at the CR */
    r->in_at += len;
    switch (*line) {
    case '$':
    case '=':
        return read_body(r, ret);
    case '>':
        *ret_pushed = true;
        ret->kind = RESP_LIST;
        return true;
    case '%': /* a map */
        ret->number *= 2;
        ret->kind = RESP_LIST;
        return true;
    case '*':
    case '~':
        ret->kind = ret->number < 0 ? RESP_NONE : RESP_LIST;
        return true;
    case ':':
        ret->kind = RESP_NUMBER;
        return true;
    case '_':
        return true;
    default: /* simple strings, other numeric types and errors */
        ret->kind = *line == '-' ? RESP_ERROR : RESP_BYTES;
        ret->bytes = line + 1;
        ret->len = len - 3;
        return true;
    }
}

/* Handles a push of "invalidate" followed by a list of keys or null. Skips other pushes. */
static bool handle_push(struct resp *r, int64_t parts)
{
    struct resp_value v;
    bool pushed, keys = false;

    for (int64_t i = 0; i < parts; i++) {
        if (!read_value(r, &v, &pushed))
            return false;
        if (v.kind == RESP_LIST)
            parts += v.number;
        else if (i == 0)
            keys = v.kind == RESP_BYTES && v.len == 10 && memcmp(v.bytes, "invalidate", 10) == 0;
        else if (keys && v.kind != RESP_ERROR)
            r->changed(r->arg, v.kind == RESP_BYTES ? v.bytes : NULL, v.len);
    }
    return true;
}

bool resp_next(struct resp *r, struct resp_value *ret)
{
    bool pushed;

    while (read_value(r, ret, &pushed)) {
        if (!pushed)
            return true;
        if (!handle_push(r, ret->number))
            return false;
    }
    return false;
}

bool resp_poll(struct resp *r)
{
    struct resp_value v;
    bool pushed;

    while (r->fd >= 0 && (r->in_at < r->in_len || wait_ready(r, POLLIN, 0))) {
        if (!read_value(r, &v, &pushed))
            return false;
        if (!pushed || !handle_push(r, v.number))
            return close_and_fail(r); /* an unsolicited response */
    }
    return r->fd >= 0;
}
