#include "daemon/transfer/stream_set.h"

#include "daemon/store/identity.h"
#include "daemon/transfer/bypass.h"
#include "daemon/transfer/stream.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <assert.h>
#include <string.h>

#define LAST_WORDS_MS 2000 /* time for a closed stream's last frames to be sent */

struct stream_set {
    const struct stream_set_config *config;
    /* A separate ZeroMQ context for outgoing connections, so that their encryption has its own thread. */
    void *context;
    void *bypass;
    struct pollset_item bypass_item;
    struct stream_list list;
    size_t count;
    struct pace pace;
    struct buf frame; /* scratch */
};

/* ---- sending ---- */

struct pace *stream_pace_of_all(const struct stream *s)
{
    return &s->all->pace;
}

/* Builds a frame in the set's scratch buffer. */
static struct bytes pack(struct stream *s, enum wire_kind kind, struct bytes payload)
{
    struct buf *frame = &s->all->frame;

    s->envelope.kind = (uint16_t)kind;
    s->envelope.seq++;
    buf_reset(frame);
    frame_pack(frame, &s->envelope, payload);
    return buf_bytes(frame);
}

static bool send_dialled(struct stream *s, struct bytes frame)
{
    pollset_touch(&s->dial.item);
    return s->dial.socket && zmq_send(s->dial.socket, frame.data, frame.len, ZMQ_DONTWAIT) >= 0;
}

bool stream_send(struct stream *s, enum wire_kind kind, struct bytes payload)
{
    struct stream_set *all = s->all;
    struct bytes frame = pack(s, kind, payload);

    if (!s->route)
        return send_dialled(s, frame);
    pollset_touch(&all->bypass_item);
    return bypass_send(all->bypass, s->route, frame);
}

/* ---- adding and removing streams ---- */

static struct stream *add(struct stream_set *all, const struct ulid *node,
                          const struct ulid *cluster, kith_time now_us)
{
    const struct stream_set_config *c = all->config;
    struct stream *s = mem_alloc(sizeof(*s));

    *s = (struct stream){.all = all,
                         .node = *node,
                         .opened_us = now_us,
                         .heard_us = now_us,
                         .said_us = now_us,
                         .next_us = KITH_NEVER,
                         .user = {.from_fd = -1, .to_fd = -1},
                         .dial.set = c->set};
    s->envelope = (struct envelope){.format = FRAME_FORMAT,
                                    .cluster = *cluster,
                                    .sender = c->self,
                                    .boot = c->boot,
                                    .proto_min = FRAME_PROTO_MIN,
                                    .proto_max = FRAME_PROTO_MAX,
                                    .lane = WIRE_LANE_BULK};
    TAILQ_INSERT_TAIL(&all->list, s, others);
    all->count++;
    return s;
}

static void drop(struct stream *s)
{
    struct stream_set *all = s->all;

    if (s->route) {
        pollset_touch(&all->bypass_item);
        bypass_send(all->bypass, s->route, bytes_of(NULL, 0));
    } else {
        if (s->dial.socket)
            sockets_set(s->dial.socket, ZMQ_LINGER, LAST_WORDS_MS);
        dial_deinit(&s->dial);
    }
    TAILQ_REMOVE(&all->list, s, others);
    all->count--;
    buf_deinit(&s->call);
    buf_deinit(&s->why);
    mem_free(s);
}

/* ---- outgoing streams ---- */

/* Sends the pending stream_open once the connection is up, and passes received frames to the stream. */
static void on_dial_readable(void *arg)
{
    struct stream *s = arg;
    struct frame frame;
    struct wire_error err;
    zmq_msg_t msg;

    if (s->call.len > 0 && s->dial.up && send_dialled(s, buf_bytes(&s->call))) {
        s->call.len = 0;
        pollset_want_out(&s->dial.item, false);
    }
    zmq_msg_init(&msg);
    while (!s->over && zmq_msg_recv(&msg, s->dial.socket, ZMQ_DONTWAIT) >= 0) {
        struct bytes in = bytes_of(zmq_msg_data(&msg), zmq_msg_size(&msg));

        if (frame_unpack(&frame, in, &s->envelope.cluster, &err) != 0)
            stream_close(s, "the host at that address is not a member of this cluster", false);
        else if (!ulid_equal(&frame.envelope.sender, &s->node))
            stream_close(s, "another host has that address now", /* tell= */ false);
        else
            stream_take(s, &frame, clock_now_us());
    }
    zmq_msg_close(&msg);
}

static void on_dial_news(void *arg)
{
    struct stream *s = arg;
    const char *why = "its connection broke";
    enum dial_news news;

    while (!s->over && (news = dial_watch(&s->dial, clock_now_us(), &why)) != DIAL_NOTHING) {
        if (news == DIAL_UP)
            pollset_want_out(&s->dial.item, true);
        else if (news == DIAL_DOWN || !s->dial.socket) /* otherwise libzmq keeps retrying */
            stream_break(s, why, /* tell= */ false);
    }
}

static void write_call(struct stream *s, const struct stream_call *call)
{
    struct buf payload = {0};
    struct stream_open open = {.purpose = call->purpose,
                               .header = call->header,
                               .room = flow_room(&s->flow),
                               .rate = call->rate};

    s->flow.told = open.room;
    stream_open_encode(&payload, &open);
    struct bytes frame = pack(s, WIRE_STREAM_OPEN, buf_bytes(&payload));

    buf_append(&s->call, frame.data, frame.len);
    buf_deinit(&payload);
}

struct stream *stream_set_open(struct stream_set *all, const struct stream_call *call,
                               struct bytes uri, const struct ulid *cluster,
                               const struct stream_user *user)
{
    kith_time now_us = clock_now_us();
    uint8_t id[17] = {'s'}; /* the routing id: random, so that it cannot be guessed */

    if (all->count == STREAMS_MAX)
        return NULL;
    struct stream *s = add(all, &call->node, cluster, now_us);
    struct dial_config dial = {.ctx = all->context,
                               .set = all->config->set,
                               .type = ZMQ_DEALER,
                               .readable = on_dial_readable,
                               .news = on_dial_news,
                               .arg = s};

    identity_random(id + 1, sizeof(id) - 1);
    s->pace.per_s = call->rate;
    write_call(s, call);
    dial_init(&s->dial, &dial, uri, bytes_of(id, sizeof(id)));
    stream_begin(s, user);
    if (dial_open(&s->dial, all->config->keys, now_us) != 0)
        /* Time out in the next stream_set_tick(), so that ended() is not called before the caller has the stream. */
        s->opened_us = now_us - STREAMS_OPEN_US;
    return s;
}

/* ---- incoming streams ---- */

static const struct stream_purpose *purpose_of(const struct stream_set *all, struct bytes name)
{
    for (size_t i = 0; i < all->config->purposes_n; i++) {
        if (bytes_equal_str(name, all->config->purposes[i].name))
            return &all->config->purposes[i];
    }
    return NULL;
}

static void answer(struct stream *s, const struct stream_open *open, kith_time now_us)
{
    const struct stream_purpose *purpose = purpose_of(s->all, open->purpose);
    struct stream_call call = {
        .node = s->node, .purpose = open->purpose, .header = open->header, .rate = open->rate};
    struct stream_user user;
    struct buf why = {0};

    s->pace.per_s = open->rate;
    s->flow.may_send = open->room;
    if (!purpose)
        buf_printf(&why, "that host does not support streams of type \"" BYTES_FMT "\"",
                   BYTES_ARG(open->purpose));
    else if (s->all->count > STREAMS_MAX) {
        buf_printf(&why, "that host has %d streams already", STREAMS_MAX);
        s->again = true;
    } else if (purpose->take(purpose->arg, s, &call, &user, &why) == 0) {
        stream_begin(s, &user);
        stream_tell_room(s, now_us);
        stream_pump(s, now_us);
        s->answered = true;
    }
    if (!s->answered)
        stream_close(s, buf_cstr(&why), /* tell= */ true);
    buf_deinit(&why);
}

static void accept_one(struct stream_set *all, const struct effect_stream *e)
{
    kith_time now_us = clock_now_us();
    struct ulid any = {0};
    struct arena mem = {0};
    struct stream_open open;
    struct wire_error err;
    struct frame frame;

    if (frame_unpack(&frame, e->frame, &any, &err) != 0)
        return; /* not expected: the state machine has already parsed the frame */
    struct stream *s = add(all, &e->node, &frame.envelope.cluster, now_us);

    s->route = e->route;
    if (stream_open_decode(&open, frame.payload, &mem, &err) == 0)
        answer(s, &open, now_us);
    else
        stream_close(s, err.why, /* tell= */ true);
    arena_deinit(&mem);
}

void stream_set_effect(struct stream_set *all, const struct effect_stream *e)
{
    struct stream *s;

    if (e->on) {
        accept_one(all, e);
        return;
    }
    TAILQ_FOREACH(s, &all->list, others)
    {
        if (ulid_equal(&s->node, &e->node))
            stream_break(s, "the other host stopped responding",
                         /* tell= */ true);
    }
}

static struct stream *by_route(const struct stream_set *all, uint64_t route)
{
    struct stream *s;

    TAILQ_FOREACH(s, &all->list, others)
    {
        if (s->route == route)
            return s;
    }
    return NULL;
}

static void on_bypass(void *arg)
{
    struct stream_set *all = arg;
    struct ulid any = {0};
    struct frame frame;
    struct wire_error err;
    uint64_t route;
    zmq_msg_t msg;

    zmq_msg_init(&msg);
    while (bypass_receive(all->bypass, &route, &msg)) {
        struct stream *s = by_route(all, route);
        struct bytes in = bytes_of(zmq_msg_data(&msg), zmq_msg_size(&msg));

        if (!s || s->over)
            continue;
        if (in.len == 0)
            stream_break(s, "its connection broke", /* tell= */ false);
        else if (frame_unpack(&frame, in, &any, &err) != 0)
            stream_close(s, "the other side sent an invalid frame", /* tell= */ true);
        else
            stream_take(s, &frame, clock_now_us());
    }
    zmq_msg_close(&msg);
}

/* ---- timers ---- */

static void look_at(struct stream *s, kith_time now_us)
{
    if (!s->answered && now_us >= s->opened_us + STREAMS_OPEN_US)
        stream_break(
            s,
            s->dial.up ? "the other host does not respond: its version may not support byte streams"
                       : "the other host is unreachable",
            /* tell= */ false);
    else if (now_us >= s->heard_us + STREAMS_SILENT_US)
        stream_break(s, "timed out waiting for data from the other side", /* tell= */ true);
    else if (s->answered && now_us >= s->said_us + STREAMS_SIGN_US)
        stream_tell_room(s, now_us);
    if (now_us >= s->next_us)
        stream_pump(s, now_us);
}

void stream_set_time(struct stream_set *all, kith_time now_us)
{
    struct stream *s, *next;

    TAILQ_FOREACH_SAFE(s, &all->list, others, next)
    {
        if (!s->over)
            look_at(s, now_us);
        if (s->over)
            drop(s);
    }
}

kith_time stream_set_deadline(const struct stream_set *all)
{
    kith_time at_us = KITH_NEVER;
    const struct stream *s;

    TAILQ_FOREACH(s, &all->list, others)
    {
        if (s->over)
            return 0;
        at_us = kith_time_min(at_us, s->next_us);
        at_us = kith_time_min(at_us, s->heard_us + STREAMS_SILENT_US);
        at_us = kith_time_min(at_us, s->answered ? s->said_us + STREAMS_SIGN_US
                                                 : s->opened_us + STREAMS_OPEN_US);
    }
    return at_us;
}

/* ---- setup and teardown ---- */

struct stream_set *stream_set_new(const struct stream_set_config *c)
{
    struct stream_set *all = mem_alloc(sizeof(*all));

    all->config = c;
    all->context = zmq_ctx_new();
    assert(all->context);
    all->bypass = bypass_connect(c->context);
    all->pace.per_s = c->rate;
    TAILQ_INIT(&all->list);
    pollset_add(c->set, &all->bypass_item, all->bypass, on_bypass, all);
    return all;
}

void stream_set_free(struct stream_set *all)
{
    struct stream *s, *next;

    TAILQ_FOREACH_SAFE(s, &all->list, others, next)
    {
        stream_break(s, "kithd on the other host is shutting down", /* tell= */ true);
        drop(s);
    }
    pollset_remove(&all->bypass_item);
    sockets_close(&all->bypass);
    zmq_ctx_term(all->context);
    buf_deinit(&all->frame);
    mem_free(all);
}
