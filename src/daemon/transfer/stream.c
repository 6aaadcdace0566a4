#include "daemon/transfer/stream.h"

#include "core/wire/text.h"
#include "lib/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORTIONS_AT_ONCE 8          /* so that one stream does not starve the others */
#define KEPT_FRONT       (1u << 20) /* written bytes at the front of `pending` that trigger compaction */

/* ---- closing ---- */

/* On a socket, shutdown() gives the reader EOF even if another process still holds the descriptor. */
static void close_to(struct stream *s)
{
    pollset_remove(&s->to_item);
    if (s->user.to_fd >= 0) {
        shutdown(s->user.to_fd, SHUT_WR);
        close(s->user.to_fd);
    }
    s->user.to_fd = -1;
}

static void close_from(struct stream *s)
{
    pollset_remove(&s->from_item);
    if (s->user.from_fd >= 0)
        close(s->user.from_fd);
    s->user.from_fd = -1;
}

static void say_end(struct stream *s, bool half, const char *why)
{
    struct buf payload = {0};
    struct stream_end end = {.offset = s->flow.sent, .half = half, .again = s->again};

    if (why)
        end.why = wire_text_clip(bytes_str(why), STREAMS_WHY_MAX);
    stream_end_encode(&payload, &end);
    stream_send(s, WIRE_STREAM_END, buf_bytes(&payload));
    buf_deinit(&payload);
}

void stream_close(struct stream *s, const char *why, bool tell)
{
    if (s->over)
        return;
    s->over = true;
    if (tell)
        say_end(s, /* half= */ false, why);
    close_from(s);
    close_to(s);
    buf_deinit(&s->came);
    s->came_at = 0;
    if (!s->user.ended)
        return;
    struct stream_result result = {
        .sent = s->flow.sent, .got = s->flow.taken, .why = why, .again = s->again};

    s->user.ended(s->user.arg, &result);
}

void stream_break(struct stream *s, const char *why, bool tell)
{
    s->again = true;
    stream_close(s, why, tell);
}

static const char *last_words(struct stream *s)
{
    return s->why.len > 0 ? buf_cstr(&s->why) : NULL;
}

/* Closes the stream once both directions have ended and all received data is written. */
static void close_when_done(struct stream *s)
{
    if (s->came_at == s->came.len && s->heard_end && s->said_end)
        stream_close(s, last_words(s), /* tell= */ false);
}

/* ---- sending ---- */

static void send_data(struct stream *s, const void *data, size_t len, kith_time now_us)
{
    struct buf payload = {0};
    struct stream_data d = {.offset = s->flow.sent, .data = bytes_of(data, len)};

    stream_data_encode(&payload, &d);
    if (!stream_send(s, WIRE_STREAM_DATA, buf_bytes(&payload)))
        stream_break(s, "its connection accepts no more data", /* tell= */ false);
    buf_deinit(&payload);
    s->flow.sent += len;
    s->said_us = now_us;
    pace_sent(&s->pace, len, now_us);
    pace_sent(stream_pace_of_all(s), len, now_us);
}

static void end_from(struct stream *s)
{
    close_from(s);
    s->said_end = true;
    say_end(s, /* half= */ !s->finishing, last_words(s));
    if (s->finishing)
        stream_close(s, last_words(s), /* tell= */ false);
    else
        close_when_done(s);
}

/* Returns how many bytes may be sent now. If a rate limit makes that 0, s->next_send_us is the time to retry. */
static size_t may_send(struct stream *s, kith_time now_us)
{
    struct pace *all = stream_pace_of_all(s);
    size_t room = flow_may_send(&s->flow, STREAM_DATA_DATA_MAX);
    size_t may = pace_may(all, pace_may(&s->pace, room, now_us), now_us);

    s->next_us = KITH_NEVER;
    if (room > 0 && may == 0) {
        kith_time own_us = pace_next(&s->pace, now_us), all_us = pace_next(all, now_us);

        s->next_us = own_us > all_us ? own_us : all_us;
    }
    return may;
}

/* Reads one chunk from the user and sends it. Returns 0, or 1 if the read would block or the input has ended. */
static int pass_on(struct stream *s, size_t may, kith_time now_us)
{
    uint8_t chunk[STREAM_DATA_DATA_MAX];
    ssize_t n = read(s->user.from_fd, chunk, may);

    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return errno == EAGAIN;
    if (n > 0)
        send_data(s, chunk, (size_t)n, now_us);
    else
        end_from(s);
    return n <= 0;
}

void stream_pump(struct stream *s, kith_time now_us)
{
    for (int i = 0; i < PORTIONS_AT_ONCE && !s->over && s->user.from_fd >= 0; i++) {
        size_t may = may_send(s, now_us);

        pollset_want(&s->from_item, may > 0 ? ZMQ_POLLIN : 0);
        if (may == 0 || pass_on(s, may, now_us) != 0)
            return;
    }
}

void stream_cut(struct stream *s, const char *why)
{
    stream_close(s, why, /* tell= */ true);
}

void stream_finish(struct stream *s, const char *why)
{
    if (why)
        buf_str(&s->why, why);
    s->finishing = true;
    if (s->user.from_fd < 0 && !s->over)
        end_from(s);
}

/* ---- receiving ---- */

void stream_tell_room(struct stream *s, kith_time now_us)
{
    struct buf payload = {0};
    struct stream_room room = {.until = flow_room(&s->flow)};

    stream_room_encode(&payload, &room);
    stream_send(s, WIRE_STREAM_ROOM, buf_bytes(&payload));
    buf_deinit(&payload);
    s->flow.told = room.until;
    s->said_us = now_us;
}

/* Writes to to_fd without blocking. Returns the number of bytes written. */
static size_t give(struct stream *s, struct bytes b)
{
    size_t given = 0;

    while (given < b.len) {
        ssize_t n = write(s->user.to_fd, b.data + given, b.len - given);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno != EAGAIN)
            stream_close(s, "the program on the other host stopped reading", /* tell= */ true);
        if (n < 0)
            break;
        given += (size_t)n;
    }
    s->flow.taken += given;
    return given;
}

static void after_giving(struct stream *s)
{
    bool all = s->came_at == s->came.len;

    if (s->over)
        return;
    pollset_want(&s->to_item, all ? 0 : ZMQ_POLLOUT);
    if (all && s->heard_end)
        close_to(s);
    if (!s->heard_end && flow_is_news(&s->flow))
        stream_tell_room(s, clock_now_us());
    close_when_done(s);
}

static void on_writable(void *arg)
{
    struct stream *s = arg;

    s->came_at += give(s, bytes_of(s->came.data + s->came_at, s->came.len - s->came_at));
    if (!s->over && s->came_at == s->came.len)
        s->came_at = s->came.len = 0;
    after_giving(s);
}

static void keep(struct stream *s, struct bytes rest)
{
    if (s->came_at >= KEPT_FRONT) {
        memmove(s->came.data, s->came.data + s->came_at, s->came.len - s->came_at);
        s->came.len -= s->came_at;
        s->came_at = 0;
    }
    buf_append(&s->came, rest.data, rest.len);
}

static void take_data(struct stream *s, const struct stream_data *d)
{
    int r = flow_got(&s->flow, d->offset, d->data.len);
    size_t given = 0;

    if (r == FLOW_LOST) {
        stream_break(s, "its connection broke, and bytes were lost", /* tell= */ true);
        return;
    }
    if (r != 0 || s->heard_end) {
        stream_close(s, "the other side sent more than its window allows", /* tell= */ true);
        return;
    }
    if (s->came.len == 0)
        given = give(s, d->data);
    if (!s->over && given < d->data.len)
        keep(s, bytes_of(d->data.data + given, d->data.len - given));
    after_giving(s);
}

static void take_end(struct stream *s, const struct stream_end *e)
{
    s->again = e->again;
    buf_append(&s->why, e->why.data, e->why.len);
    if (e->again) {
        stream_close(s, last_words(s), /* tell= */ false);
        return;
    }
    if (e->offset != s->flow.got) {
        stream_break(s, "its connection broke, and bytes were lost", /* tell= */ true);
        return;
    }
    s->heard_end = true;
    if (!e->half) { /* the remote side has stopped reading too */
        s->said_end = true;
        close_from(s);
    }
    after_giving(s);
}

/* ---- frames ---- */

static void take_refusal(struct stream *s, const struct failed *f)
{
    char why[STREAMS_WHY_MAX + 1];

    snprintf(why, sizeof(why), BYTES_FMT, BYTES_ARG(f->text));
    s->again = f->code == FAIL_CODE_NOT_READY || f->code == FAIL_CODE_BUSY;
    stream_close(s, why, /* tell= */ false);
}

void stream_take(struct stream *s, const struct frame *frame, kith_time now_us)
{
    union {
        struct stream_data data;
        struct stream_room room;
        struct stream_end end;
        struct failed failed;
    } is;
    struct arena mem = {0};
    struct wire_error err;
    int bad = 1;

    s->heard_us = now_us;
    switch (frame->envelope.kind) {
    case WIRE_STREAM_DATA:
        if ((bad = stream_data_decode(&is.data, frame->payload, &mem, &err)) == 0)
            take_data(s, &is.data);
        break;
    case WIRE_STREAM_ROOM:
        if ((bad = stream_room_decode(&is.room, frame->payload, &mem, &err)) == 0) {
            s->answered = true;
            s->flow.may_send = is.room.until;
            stream_pump(s, now_us);
        }
        break;
    case WIRE_STREAM_END:
        if ((bad = stream_end_decode(&is.end, frame->payload, &mem, &err)) == 0)
            take_end(s, &is.end);
        break;
    case WIRE_FAILED:
        if ((bad = failed_decode(&is.failed, frame->payload, &mem, &err)) == 0)
            take_refusal(s, &is.failed);
        break;
    default:
        break;
    }
    arena_deinit(&mem);
    if (bad)
        stream_close(s, "the other side sent data for an unknown stream", /* tell= */ true);
}

/* ---- setup ---- */

static void on_readable(void *arg)
{
    stream_pump(arg, clock_now_us());
}

static void unblock(int fd)
{
    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

void stream_begin(struct stream *s, const struct stream_user *user)
{
    struct pollset *set = s->dial.set;

    s->user = *user;
    unblock(user->from_fd);
    unblock(user->to_fd);
    pollset_add_fd(set, &s->from_item, user->from_fd, on_readable, s);
    pollset_add_fd(set, &s->to_item, user->to_fd, on_writable, s);
    pollset_want(&s->from_item, 0); /* stream_pump() enables reading once the window is open */
    pollset_want(&s->to_item, 0);
}
