#include "daemon/transfer/stream_set.h"

#include "daemon/store/identity.h"
#include "daemon/transfer/bypass.h"
#include "daemon/transfer/stream.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"

#include <assert.h>
#include <string.h>

#define LINGER_MS 2000 /* time for a closed stream's last frames to be sent */

struct stream_set {
    const struct stream_set_config *config;
    /* A separate ZeroMQ context for outgoing connections, so that their encryption has its own thread. */
    void *context;
    void *bypass;
    struct pollset_item bypass_item;
    struct stream_list list;
    size_t count;
    struct pacer pacer;
    struct buf frame; /* scratch */
};

/* ---- sending ---- */

struct pacer *stream_shared_pacer(const struct stream *s)
{
    return &s->owner->pacer;
}

/* Builds a frame in the set's scratch buffer. */
static struct bytes pack_frame(struct stream *s, enum wire_kind kind, struct bytes payload)
{
    struct buf *frame = &s->owner->frame;

    s->envelope.kind = (uint16_t)kind;
    s->envelope.seq++;
    buf_reset(frame);
    frame_pack(frame, &s->envelope, payload);
    return buf_bytes(frame);
}

static bool try_dialled(struct stream *s, struct bytes frame)
{
    pollset_touch(&s->dial.item);
    return s->dial.up && zmq_send(s->dial.socket, frame.data, frame.len, ZMQ_DONTWAIT) >= 0;
}

static void send_dialled(struct stream *s, struct bytes frame)
{
    if (!s->paused && try_dialled(s, frame))
        return;
    queue_push(&s->unsent, frame, clock_now_us());
    s->paused = true;
    pollset_want_out(&s->dial.item, s->dial.up);
}

static void set_paused(struct stream *s, bool paused)
{
    s->paused = paused;
    stream_pump(s, clock_now_us());
}

static void retry_unsent(struct stream *s)
{
    struct bytes frame;

    for (; queue_peek(&s->unsent, &frame, clock_now_us()); queue_pop(&s->unsent)) {
        if (!try_dialled(s, frame))
            return;
    }
    pollset_want_out(&s->dial.item, false);
    set_paused(s, false);
}

static bool is_bridged(const struct stream *s)
{
    return !ulid_is_zero(&s->bridged.id);
}

static void send_bridged(struct stream *s, enum wire_kind kind, struct bytes payload)
{
    const struct stream_set_config *c = s->owner->config;
    struct buf *message = &s->owner->frame;

    buf_reset(message);
    bridge_stream_encode(message,
                         &(struct bridge_stream){.id = s->bridged.id,
                                                 .from = c->self,
                                                 .to = s->bridged.host,
                                                 .kind = (uint16_t)kind,
                                                 .payload = payload,
                                                 .cluster = s->node,
                                                 .subject = buf_bytes(&s->bridged.subject)});
    c->send_bridged(c->arg, buf_bytes(message));
}

void stream_send(struct stream *s, enum wire_kind kind, struct bytes payload)
{
    if (is_bridged(s)) {
        send_bridged(s, kind, payload);
    } else if (s->route) {
        pollset_touch(&s->owner->bypass_item);
        bypass_send(s->owner->bypass, s->route, pack_frame(s, kind, payload));
    } else {
        send_dialled(s, pack_frame(s, kind, payload));
    }
}

/* ---- adding and removing streams ---- */

static struct stream *add_stream(struct stream_set *streams, const struct ulid *node,
                                 const struct ulid *cluster, kith_time now_us)
{
    const struct stream_set_config *c = streams->config;
    struct stream *s = mem_alloc(sizeof(*s));

    *s = (struct stream){.owner = streams,
                         .node = *node,
                         .opened_us = now_us,
                         .last_received_us = now_us,
                         .last_sent_us = now_us,
                         .next_send_us = KITH_NEVER,
                         .user = {.from_fd = -1, .to_fd = -1},
                         .unsent.limits = QUEUE_UNLIMITED,
                         .dial.set = c->set};
    s->envelope = (struct envelope){.format = FRAME_FORMAT,
                                    .cluster = *cluster,
                                    .sender = c->self,
                                    .boot = c->boot,
                                    .proto_min = FRAME_PROTO_MIN,
                                    .proto_max = FRAME_PROTO_MAX,
                                    .lane = WIRE_LANE_BULK};
    TAILQ_INSERT_TAIL(&streams->list, s, link);
    streams->count++;
    return s;
}

static void free_stream(struct stream *s)
{
    struct stream_set *streams = s->owner;

    if (s->route) {
        pollset_touch(&streams->bypass_item);
        bypass_signal(streams->bypass, s->route, BYPASS_CLOSE);
    } else {
        if (s->dial.socket)
            sockets_set(s->dial.socket, ZMQ_LINGER, LINGER_MS);
        dial_deinit(&s->dial);
    }
    TAILQ_REMOVE(&streams->list, s, link);
    streams->count--;
    queue_deinit(&s->unsent);
    buf_deinit(&s->failure);
    buf_deinit(&s->bridged.subject);
    buf_deinit(&s->why);
    mem_free(s);
}

/* ---- outgoing streams ---- */

/* Sends the queued frames once the connection takes them, and passes received frames to the stream. */
static void on_dial_readable(void *arg)
{
    struct stream *s = arg;
    struct frame frame;
    struct wire_error err;
    zmq_msg_t msg;

    if (s->paused)
        retry_unsent(s);
    zmq_msg_init(&msg);
    while (zmq_msg_recv(&msg, s->dial.socket, ZMQ_DONTWAIT) >= 0) {
        struct bytes in = bytes_of(zmq_msg_data(&msg), zmq_msg_size(&msg));

        if (s->closed)
            continue;
        if (frame_unpack(&frame, in, &s->envelope.cluster, &err) != 0)
            stream_close(s, "the host at that address is not a member of this cluster", false);
        else if (!ulid_equal(&frame.envelope.sender, &s->node))
            stream_close(s, "another host has that address now", /* notify= */ false);
        else
            stream_handle_frame(s, &frame, clock_now_us());
    }
    zmq_msg_close(&msg);
}

static void on_dial_event(void *arg)
{
    struct stream *s = arg;
    const char *why = "its connection broke";
    enum dial_event event;

    while ((event = dial_next_event(&s->dial, clock_now_us(), &why)) != DIAL_NOTHING) {
        if (event == DIAL_UP)
            pollset_want_out(&s->dial.item, true);
        else if (event == DIAL_DOWN || !s->dial.socket) /* otherwise libzmq keeps retrying */
            stream_close_retryable(s, why, /* notify= */ false);
    }
}

/* The field `window` of stream_open is the end of the initial receive window. */
static void queue_open_frame(struct stream *s, const struct stream_call *call)
{
    struct buf payload = {0};
    struct stream_open open = {.purpose = call->purpose,
                               .header = call->header,
                               .window = flow_window_end(&s->flow),
                               .rate = call->rate};

    s->flow.advertised = open.window;
    stream_open_encode(&payload, &open);
    stream_send(s, WIRE_STREAM_OPEN, buf_bytes(&payload));
    buf_deinit(&payload);
}

struct stream *stream_set_open(struct stream_set *streams, const struct stream_call *call,
                               struct bytes uri, const struct ulid *cluster,
                               const struct stream_user *user)
{
    kith_time now_us = clock_now_us();
    uint8_t id[17] = {'s'}; /* the routing id: random, so that it cannot be guessed */

    if (streams->count == STREAMS_MAX)
        return NULL;
    struct stream *s = add_stream(streams, &call->node, cluster, now_us);
    struct dial_config dial = {.ctx = streams->context,
                               .set = streams->config->set,
                               .type = ZMQ_DEALER,
                               .on_readable = on_dial_readable,
                               .on_event = on_dial_event,
                               .arg = s};

    identity_random(id + 1, sizeof(id) - 1);
    s->pacer.bytes_per_s = call->rate;
    s->flow.narrow = bytes_equal_str(uri, STREAM_BRIDGE_URI);
    if (s->flow.narrow)
        memcpy(s->bridged.id.b, id + 1, sizeof(s->bridged.id.b));
    queue_open_frame(s, call);
    stream_begin(s, user);
    if (is_bridged(s))
        return s;
    dial_init(&s->dial, &dial, uri, bytes_of(id, sizeof(id)));
    if (dial_open(&s->dial, streams->config->keys, now_us) != 0)
        /* Time out in the next stream_set_tick(), so that ended() is not called before the caller has the stream. */
        s->opened_us = now_us - STREAMS_OPEN_US;
    return s;
}

/* ---- incoming streams ---- */

static const struct stream_purpose *find_purpose(const struct stream_set *streams,
                                                 struct bytes name)
{
    for (size_t i = 0; i < streams->config->purposes_n; i++) {
        if (bytes_equal_str(name, streams->config->purposes[i].name))
            return &streams->config->purposes[i];
    }
    return NULL;
}

static void handle_open(struct stream *s, const struct stream_open *open, kith_time now_us)
{
    const struct stream_purpose *purpose = find_purpose(s->owner, open->purpose);
    struct stream_call call = {
        .node = s->node, .purpose = open->purpose, .header = open->header, .rate = open->rate};
    struct stream_user user;
    struct buf why = {0};

    s->pacer.bytes_per_s = open->rate;
    s->flow.send_limit = open->window;
    if (!purpose)
        buf_printf(&why, "that host does not support streams of type \"" BYTES_FMT "\"",
                   BYTES_ARG(open->purpose));
    else if (s->owner->count > STREAMS_MAX) {
        buf_printf(&why, "that host has %d streams already", STREAMS_MAX);
        s->retryable = true;
    } else if (purpose->accept(purpose->arg, s, &call, &user, &why) == 0) {
        stream_begin(s, &user);
        stream_send_window(s, now_us);
        stream_pump(s, now_us);
        s->established = true;
        s->purpose = purpose->name;
    }
    if (!s->established)
        stream_close(s, buf_cstr(&why), /* notify= */ true);
    buf_deinit(&why);
}

static void handle_first_frame(struct stream *s, struct bytes payload)
{
    struct arena mem = {0};
    struct stream_open open;
    struct wire_error err;

    if (stream_open_decode(&open, payload, &mem, &err) == 0)
        handle_open(s, &open, s->opened_us);
    else
        stream_close(s, err.why, /* notify= */ true);
    arena_deinit(&mem);
}

static void accept_stream(struct stream_set *streams, const struct effect_stream *e)
{
    struct ulid any_cluster = {0};
    struct wire_error err;
    struct frame frame;

    if (frame_unpack(&frame, e->frame, &any_cluster, &err) != 0)
        return; /* not expected: the state machine has already parsed the frame */
    struct stream *s = add_stream(streams, &e->node, &frame.envelope.cluster, clock_now_us());

    s->route = e->route;
    handle_first_frame(s, frame.payload);
}

static void receive_bridged(struct stream_set *streams, struct bytes message)
{
    struct bridge_stream in;
    struct wire_error err;
    struct stream *s;

    if (bridge_stream_decode(&in, message, /* mem= */ NULL, &err) != 0 || ulid_is_zero(&in.id))
        return;
    TAILQ_FOREACH(s, &streams->list, link)
    {
        if (ulid_equal(&s->bridged.id, &in.id) && ulid_equal(&s->node, &in.cluster))
            break;
    }
    if (s && !s->closed) {
        s->bridged.host = in.from;
        stream_handle_frame(s, &(struct frame){.envelope.kind = in.kind, .payload = in.payload},
                            clock_now_us());
    } else if (!s && in.kind == WIRE_STREAM_OPEN) {
        s = add_stream(streams, &in.cluster, &in.cluster, clock_now_us());
        s->flow.narrow = true;
        s->bridged.id = in.id;
        s->bridged.host = in.from;
        buf_append(&s->bridged.subject, in.subject.data, in.subject.len);
        handle_first_frame(s, in.payload);
    }
}

static void close_streams(struct stream_set *streams, const struct ulid *node)
{
    struct stream *s;

    TAILQ_FOREACH(s, &streams->list, link)
    {
        if (ulid_equal(&s->node, node))
            stream_close_retryable(
                s, is_bridged(s) ? STREAM_BRIDGE_DOWN : "the other host stopped responding",
                /* notify= */ true);
    }
}

void stream_set_on_effect(struct stream_set *streams, const struct effect_stream *e)
{
    if (e->bridged.len)
        receive_bridged(streams, e->bridged);
    else if (e->accept)
        accept_stream(streams, e);
    else
        close_streams(streams, &e->node);
}

static struct stream *find_by_route(const struct stream_set *streams, uint64_t route)
{
    struct stream *s;

    TAILQ_FOREACH(s, &streams->list, link)
    {
        if (s->route == route)
            return s;
    }
    return NULL;
}

static void on_bypass(void *arg)
{
    struct stream_set *streams = arg;
    struct ulid any_cluster = {0};
    struct frame frame;
    struct wire_error err;
    struct bypass_header header;
    zmq_msg_t msg;

    zmq_msg_init(&msg);
    while (bypass_receive(streams->bypass, &header, &msg)) {
        struct stream *s = find_by_route(streams, header.route);
        struct bytes in = bytes_of(zmq_msg_data(&msg), zmq_msg_size(&msg));

        if (!s || s->closed)
            continue;
        if (header.kind == BYPASS_PAUSE || header.kind == BYPASS_RESUME)
            set_paused(s, header.kind == BYPASS_PAUSE);
        else if (header.kind == BYPASS_CLOSE)
            stream_close_retryable(s, "its connection broke", /* notify= */ false);
        else if (frame_unpack(&frame, in, &any_cluster, &err) != 0)
            stream_close(s, "the other side sent an invalid frame", /* notify= */ true);
        else
            stream_handle_frame(s, &frame, clock_now_us());
    }
    zmq_msg_close(&msg);
}

/* ---- timers ---- */

/* A stream's own connection cannot lose frames without breaking. Gateways can, when their link changes. */
static void send_keepalive(struct stream *s, kith_time now_us)
{
    stream_send_window(s, now_us);
    if (is_bridged(s))
        stream_send_position(s, now_us);
}

static void run_stream_timers(struct stream *s, kith_time now_us)
{
    if (!s->established && now_us >= s->opened_us + STREAMS_OPEN_US)
        stream_close_retryable(
            s,
            s->dial.up ? "the other host does not respond: its version may not support byte streams"
                       : "the other host is unreachable",
            /* notify= */ false);
    else if (now_us >= s->last_received_us + STREAMS_TIMEOUT_US)
        stream_close_retryable(s, "timed out waiting for data from the other side",
                               /* notify= */ true);
    else if (s->established && now_us >= s->last_sent_us + STREAMS_KEEPALIVE_US)
        send_keepalive(s, now_us);
    if (now_us >= s->next_send_us)
        stream_pump(s, now_us);
}

/* Returns when a closed stream can be freed. Its last frames may still wait for the connection. */
static kith_time find_release_time(const struct stream *s)
{
    bool is_draining = s->dial.up && !s->retryable && !queue_is_empty(&s->unsent);

    return is_draining ? s->last_received_us + STREAMS_TIMEOUT_US : 0;
}

/* The opener reports a failure to its user, but after a broken transport it cannot know this side's reason. */
static void log_failure(struct stream *s)
{
    if (s->purpose && s->retryable)
        log_line(LOG_WARN_, "a transfer (%s) to %s broke after %llu bytes: %s", s->purpose,
                 ulid_text(&s->node).s, (unsigned long long)s->flow.sent, buf_cstr(&s->failure));
}

void stream_set_tick(struct stream_set *streams, kith_time now_us)
{
    struct stream *s, *next;

    TAILQ_FOREACH_SAFE(s, &streams->list, link, next)
    {
        if (!s->closed)
            run_stream_timers(s, now_us);
        if (s->closed && now_us >= find_release_time(s)) {
            log_failure(s);
            free_stream(s);
        }
    }
}

kith_time stream_set_deadline(const struct stream_set *streams)
{
    kith_time at_us = KITH_NEVER;
    const struct stream *s;

    TAILQ_FOREACH(s, &streams->list, link)
    {
        if (s->closed) {
            at_us = kith_time_min(at_us, find_release_time(s));
            continue;
        }
        at_us = kith_time_min(at_us, s->next_send_us);
        at_us = kith_time_min(at_us, s->last_received_us + STREAMS_TIMEOUT_US);
        at_us = kith_time_min(at_us, s->established ? s->last_sent_us + STREAMS_KEEPALIVE_US
                                                    : s->opened_us + STREAMS_OPEN_US);
    }
    return at_us;
}

/* ---- setup and teardown ---- */

struct stream_set *stream_set_new(const struct stream_set_config *c)
{
    struct stream_set *streams = mem_alloc(sizeof(*streams));

    streams->config = c;
    streams->context = zmq_ctx_new();
    assert(streams->context);
    streams->bypass = bypass_connect(c->context);
    streams->pacer.bytes_per_s = c->rate;
    TAILQ_INIT(&streams->list);
    pollset_add(c->set, &streams->bypass_item, streams->bypass, on_bypass, streams);
    return streams;
}

void stream_set_free(struct stream_set *streams)
{
    struct stream *s, *next;

    TAILQ_FOREACH_SAFE(s, &streams->list, link, next)
    {
        stream_close_retryable(s, "kithd on the other host is shutting down", /* notify= */ true);
        free_stream(s);
    }
    pollset_remove(&streams->bypass_item);
    sockets_close(&streams->bypass);
    zmq_ctx_term(streams->context);
    buf_deinit(&streams->frame);
    mem_free(streams);
}
