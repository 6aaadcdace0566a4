#include "daemon/transfer/stream.h"

#include "core/wire/text.h"
#include "lib/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAMES_PER_PUMP 8 /* so that one stream does not starve the others */
/* written bytes at the front of `pending` that trigger compaction */
#define COMPACT_BYTES (1u << 20)
/* Gateways handle and queue each frame, so a stream over a bridge lets small writes accumulate. */
#define SMALL_FRAME_BYTES    4096
#define SMALL_FRAME_PAUSE_US (1 * KITH_MS)

/* ---- closing ---- */

/* On a socket, shutdown() gives the reader EOF even if another process still holds the descriptor. */
static void close_to_fd(struct stream *s)
{
    pollset_remove(&s->to_item);
    if (s->user.to_fd >= 0) {
        shutdown(s->user.to_fd, SHUT_WR);
        close(s->user.to_fd);
    }
    s->user.to_fd = -1;
}

static void close_from_fd(struct stream *s)
{
    pollset_remove(&s->from_item);
    if (s->user.from_fd >= 0)
        close(s->user.from_fd);
    s->user.from_fd = -1;
}

/* Sends `stream_end`. With `half`, only the outgoing direction ends. */
static void send_end(struct stream *s, bool half, const char *why)
{
    struct buf payload = {0};
    struct stream_end end = {.offset = s->flow.sent, .half_close = half, .retryable = s->retryable};

    if (why)
        end.why = wire_text_clip(bytes_str(why), STREAMS_WHY_MAX);
    stream_end_encode(&payload, &end);
    stream_send(s, WIRE_STREAM_END, buf_bytes(&payload));
    buf_deinit(&payload);
}

void stream_close(struct stream *s, const char *why, bool notify)
{
    if (s->closed)
        return;
    s->closed = true;
    if (why)
        buf_str(&s->failure, why);
    if (notify)
        send_end(s, /* half= */ false, why);
    close_from_fd(s);
    close_to_fd(s);
    buf_deinit(&s->pending);
    s->pending_at = 0;
    if (!s->user.ended)
        return;
    struct stream_result result = {
        .sent = s->flow.sent, .received = s->flow.consumed, .why = why, .retryable = s->retryable};

    s->user.ended(s->user.arg, &result);
}

void stream_close_retryable(struct stream *s, const char *why, bool notify)
{
    s->retryable = true;
    stream_close(s, why, notify);
}

static const char *close_reason(struct stream *s)
{
    return s->why.len > 0 ? buf_cstr(&s->why) : NULL;
}

/* Closes the stream once both directions have ended and all received data is written. */
static void close_when_done(struct stream *s)
{
    if (s->pending_at == s->pending.len && s->received_eof && s->sent_eof)
        stream_close(s, close_reason(s), /* notify= */ false);
}

/* ---- sending ---- */

static void send_data(struct stream *s, const void *data, size_t len, kith_time now_us)
{
    struct buf payload = {0};
    struct stream_data d = {.offset = s->flow.sent, .data = bytes_of(data, len)};

    stream_data_encode(&payload, &d);
    stream_send(s, WIRE_STREAM_DATA, buf_bytes(&payload));
    buf_deinit(&payload);
    s->flow.sent += len;
    s->last_sent_us = now_us;
    pacer_record_sent(&s->pacer, len, now_us);
    pacer_record_sent(stream_shared_pacer(s), len, now_us);
}

void stream_send_position(struct stream *s, kith_time now_us)
{
    if (s->sent_eof)
        send_end(s, /* half= */ true, /* why= */ NULL);
    else
        send_data(s, "", 0, now_us);
}

static void finish_sending(struct stream *s)
{
    close_from_fd(s);
    s->sent_eof = true;
    send_end(s, /* half= */ !s->finishing, close_reason(s));
    if (s->finishing)
        stream_close(s, close_reason(s), /* notify= */ false);
    else
        close_when_done(s);
}

/* Returns how many bytes may be sent now. If a rate limit makes that 0, s->next_send_us is the time to retry. */
static size_t send_allowance(struct stream *s, kith_time now_us)
{
    struct pacer *shared = stream_shared_pacer(s);
    size_t window = s->paused ? 0 : flow_sendable(&s->flow, STREAM_DATA_DATA_MAX);
    size_t allowed = pacer_allowance(shared, pacer_allowance(&s->pacer, window, now_us), now_us);

    s->next_send_us = KITH_NEVER;
    if (window > 0 && allowed == 0) {
        kith_time own_us = pacer_next_send(&s->pacer, now_us),
                  shared_us = pacer_next_send(shared, now_us);

        s->next_send_us = own_us > shared_us ? own_us : shared_us;
    }
    return allowed;
}

/* Reads one chunk from the user and sends it. Returns 0, or 1 if the read would block or the input has ended. */
static int forward_chunk(struct stream *s, size_t allowed, kith_time now_us)
{
    uint8_t chunk[STREAM_DATA_DATA_MAX];
    ssize_t n = read(s->user.from_fd, chunk, allowed);

    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return errno == EAGAIN;
    if (n > 0)
        send_data(s, chunk, (size_t)n, now_us);
    else
        finish_sending(s);
    if (n > 0 && n < SMALL_FRAME_BYTES && s->flow.narrow) {
        pollset_want(&s->from_item, 0);
        s->next_send_us = now_us + SMALL_FRAME_PAUSE_US;
        return 1;
    }
    return n <= 0;
}

void stream_pump(struct stream *s, kith_time now_us)
{
    s->next_send_us = KITH_NEVER;
    for (int i = 0; i < FRAMES_PER_PUMP && !s->closed && s->user.from_fd >= 0; i++) {
        size_t allowed = send_allowance(s, now_us);

        pollset_want(&s->from_item, allowed > 0 ? ZMQ_POLLIN : 0);
        if (allowed == 0 || forward_chunk(s, allowed, now_us) != 0)
            return;
    }
}

void stream_abort(struct stream *s, const char *why)
{
    stream_close(s, why, /* notify= */ true);
}

void stream_finish(struct stream *s, const char *why)
{
    if (why)
        buf_str(&s->why, why);
    s->finishing = true;
    if (s->user.from_fd < 0 && !s->closed)
        finish_sending(s);
}

/* ---- receiving ---- */

void stream_send_window(struct stream *s, kith_time now_us)
{
    struct buf payload = {0};
    struct stream_window window = {.max_offset = flow_window_end(&s->flow)};

    stream_window_encode(&payload, &window);
    stream_send(s, WIRE_STREAM_WINDOW, buf_bytes(&payload));
    buf_deinit(&payload);
    s->flow.advertised = window.max_offset;
    s->last_sent_us = now_us;
}

/* Writes to to_fd without blocking. Returns the number of bytes written. */
static size_t write_to_user(struct stream *s, struct bytes b)
{
    size_t written = 0;

    while (written < b.len) {
        ssize_t n = write(s->user.to_fd, b.data + written, b.len - written);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno != EAGAIN)
            stream_close(s, "the program on the other host stopped reading", /* notify= */ true);
        if (n < 0)
            break;
        written += (size_t)n;
    }
    s->flow.consumed += written;
    return written;
}

static void update_receive_state(struct stream *s)
{
    bool drained = s->pending_at == s->pending.len;

    if (s->closed)
        return;
    pollset_want(&s->to_item, drained ? 0 : ZMQ_POLLOUT);
    if (drained && s->received_eof)
        close_to_fd(s);
    if (!s->received_eof && flow_needs_update(&s->flow))
        stream_send_window(s, clock_now_us());
    close_when_done(s);
}

static void on_writable(void *arg)
{
    struct stream *s = arg;

    s->pending_at +=
        write_to_user(s, bytes_of(s->pending.data + s->pending_at, s->pending.len - s->pending_at));
    if (!s->closed && s->pending_at == s->pending.len)
        s->pending_at = s->pending.len = 0;
    update_receive_state(s);
}

static void buffer_pending(struct stream *s, struct bytes rest)
{
    if (s->pending_at >= COMPACT_BYTES) {
        memmove(s->pending.data, s->pending.data + s->pending_at, s->pending.len - s->pending_at);
        s->pending.len -= s->pending_at;
        s->pending_at = 0;
    }
    buf_append(&s->pending, rest.data, rest.len);
}

static void handle_data(struct stream *s, const struct stream_data *d)
{
    int r = flow_receive(&s->flow, d->offset, d->data.len);
    size_t written = 0;

    if (r == FLOW_LOST) {
        stream_close_retryable(s, "its connection broke, and bytes were lost", /* notify= */ true);
        return;
    }
    if (r != 0 || s->received_eof) {
        stream_close(s, "the other side sent more than its window allows", /* notify= */ true);
        return;
    }
    if (s->pending.len == 0)
        written = write_to_user(s, d->data);
    if (!s->closed && written < d->data.len)
        buffer_pending(s, bytes_of(d->data.data + written, d->data.len - written));
    update_receive_state(s);
}

static void handle_end(struct stream *s, const struct stream_end *e)
{
    s->retryable = e->retryable;
    buf_append(&s->why, e->why.data, e->why.len);
    if (e->retryable) {
        stream_close(s, close_reason(s), /* notify= */ false);
        return;
    }
    if (e->offset != s->flow.received) {
        stream_close_retryable(s, "its connection broke, and bytes were lost", /* notify= */ true);
        return;
    }
    s->received_eof = true;
    if (!e->half_close) { /* the remote side has stopped reading too */
        s->sent_eof = true;
        close_from_fd(s);
    }
    update_receive_state(s);
}

/* ---- frames ---- */

static void handle_refusal(struct stream *s, const struct failed *f)
{
    char why[STREAMS_WHY_MAX + 1];

    snprintf(why, sizeof(why), BYTES_FMT, BYTES_ARG(f->text));
    s->retryable = f->code == FAIL_CODE_NOT_READY || f->code == FAIL_CODE_BUSY;
    stream_close(s, why, /* notify= */ false);
}

void stream_handle_frame(struct stream *s, const struct frame *frame, kith_time now_us)
{
    union {
        struct stream_data data;
        struct stream_window window;
        struct stream_end end;
        struct failed failed;
    } msg;
    struct arena mem = {0};
    struct wire_error err;
    int bad = 1;

    s->last_received_us = now_us;
    switch (frame->envelope.kind) {
    case WIRE_STREAM_DATA:
        if ((bad = stream_data_decode(&msg.data, frame->payload, &mem, &err)) == 0)
            handle_data(s, &msg.data);
        break;
    case WIRE_STREAM_WINDOW:
        if ((bad = stream_window_decode(&msg.window, frame->payload, &mem, &err)) == 0) {
            s->established = true;
            s->flow.send_limit = msg.window.max_offset;
            stream_pump(s, now_us);
        }
        break;
    case WIRE_STREAM_END:
        if ((bad = stream_end_decode(&msg.end, frame->payload, &mem, &err)) == 0)
            handle_end(s, &msg.end);
        break;
    case WIRE_FAILED:
        if ((bad = failed_decode(&msg.failed, frame->payload, &mem, &err)) == 0)
            handle_refusal(s, &msg.failed);
        break;
    default:
        break;
    }
    arena_deinit(&mem);
    if (bad)
        stream_close(s, "the other side sent data for an unknown stream", /* notify= */ true);
}

/* ---- setup ---- */

static void on_readable(void *arg)
{
    stream_pump(arg, clock_now_us());
}

static void set_nonblocking(int fd)
{
    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

void stream_begin(struct stream *s, const struct stream_user *user)
{
    struct pollset *set = s->dial.set;

    s->user = *user;
    set_nonblocking(user->from_fd);
    set_nonblocking(user->to_fd);
    pollset_add_fd(set, &s->from_item, user->from_fd, on_readable, s);
    pollset_add_fd(set, &s->to_item, user->to_fd, on_writable, s);
    pollset_want(&s->from_item, 0); /* stream_pump() enables reading once the window is open */
    pollset_want(&s->to_item, 0);
}
