/* Byte streams between two clusters. The test acts as their gateways, which can lose a frame and go on. */
#include "test.h"

#include "daemon/transfer/stream_set.h"
#include "lib/base/buf.h"
#include "lib/os/clock.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAMES_MAX 64
#define NO_FRAME   FRAMES_MAX

struct side {
    struct gateways *gateways;
    struct ulid cluster;
    struct pollset set;
    struct stream_set_config config;
    struct stream_set *streams;
    int in, out; /* the program's ends; -1 until the stream exists */
    bool ended, failed, retryable;
};

struct gateways {
    struct side opener, acceptor;
    struct stream_purpose purpose;
    void *context;
    struct {
        const struct side *from;
        struct buf message;
    } frames[FRAMES_MAX];
    size_t sent, delivered;
    size_t lost;        /* the index of the frame that does not arrive */
    kith_time ahead_us; /* of the real clock, for the timers */
    bool answered;
};

static void queue_frame(void *arg, struct bytes message)
{
    const struct side *from = arg;
    struct gateways *g = from->gateways;

    assert_true(g->sent < FRAMES_MAX);
    g->frames[g->sent].from = from;
    buf_append(&g->frames[g->sent++].message, message.data, message.len);
}

static void deliver_frames(struct gateways *g)
{
    for (; g->delivered < g->sent; g->delivered++) {
        const struct side *from = g->frames[g->delivered].from;
        struct bridge_stream frame;
        struct wire_error err;
        struct buf inward = {0};

        if (g->delivered == g->lost)
            continue;
        assert_int_equal(
            bridge_stream_decode(&frame, buf_bytes(&g->frames[g->delivered].message), NULL, &err),
            0);
        frame.cluster = from->cluster;
        bridge_stream_encode(&inward, &frame);
        stream_set_on_effect(from == &g->opener ? g->acceptor.streams : g->opener.streams,
                             &(struct effect_stream){.bridged = buf_bytes(&inward)});
        buf_deinit(&inward);
    }
}

static void on_ended(void *arg, const struct stream_result *result)
{
    struct side *s = arg;

    s->ended = true;
    s->failed = result->why != NULL;
    s->retryable = result->retryable;
}

static struct stream_user connect_program(struct side *s)
{
    int from[2], to[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, from), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, to), 0);
    s->out = from[0];
    s->in = to[0];
    return (struct stream_user){.from_fd = from[1], .to_fd = to[1], .ended = on_ended, .arg = s};
}

static int accept_stream(void *arg, struct stream *, const struct stream_call *,
                         struct stream_user *ret, struct buf *)
{
    *ret = connect_program(arg);
    return 0;
}

static void open_side(struct side *s, struct gateways *g, uint8_t number)
{
    *s = (struct side){.gateways = g, .cluster = {{number}}, .in = -1, .out = -1};
    pollset_init(&s->set);
    s->config = (struct stream_set_config){.set = &s->set,
                                           .self = {{number, 1}},
                                           .context = g->context,
                                           .purposes = &g->purpose,
                                           .purposes_n = 1,
                                           .send_bridged = queue_frame,
                                           .arg = s};
    s->streams = stream_set_new(&s->config);
}

static void close_side(struct side *s)
{
    stream_set_free(s->streams);
    pollset_deinit(&s->set);
    if (s->in >= 0) {
        close(s->in);
        close(s->out);
    }
}

static void say(const struct side *s, const char *text)
{
    assert_int_equal(send(s->out, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

static void open_gateways(struct gateways *g, size_t lost)
{
    *g = (struct gateways){
        .purpose = {"test", accept_stream, &g->acceptor}, .context = zmq_ctx_new(), .lost = lost};
    open_side(&g->opener, g, 1);
    open_side(&g->acceptor, g, 2);
    struct stream_user user = connect_program(&g->opener);
    struct stream_call call = {.node = g->acceptor.cluster, .purpose = bytes_str("test")};

    assert_non_null(stream_set_open(g->opener.streams, &call, bytes_str(STREAM_BRIDGE_URI),
                                    &g->opener.cluster, &user));
    say(&g->opener, "question");
}

static void close_gateways(struct gateways *g)
{
    close_side(&g->opener);
    close_side(&g->acceptor);
    zmq_ctx_term(g->context);
    for (size_t i = 0; i < g->sent; i++)
        buf_deinit(&g->frames[i].message);
}

/* As with rsync, each program waits for the other's last word. So no later data reveals a gap. */
static void run_programs(struct gateways *g)
{
    char text[16];
    ssize_t n = g->acceptor.in < 0 ? -1 : read(g->acceptor.in, text, sizeof(text));

    if (n > 0)
        say(&g->acceptor, "answer");
    else if (n == 0)
        shutdown(g->acceptor.out, SHUT_WR);
    if (read(g->opener.in, text, sizeof(text)) > 0) {
        g->answered = true;
        shutdown(g->opener.out, SHUT_WR);
    }
}

static void tick(struct gateways *g, kith_time step_us)
{
    g->ahead_us += step_us;
    stream_set_tick(g->opener.streams, clock_now_us() + g->ahead_us);
    stream_set_tick(g->acceptor.streams, clock_now_us() + g->ahead_us);
    deliver_frames(g);
}

/* Each turn skips the pause after a small frame. */
static void run_until_idle(struct gateways *g)
{
    for (int turn = 0; turn < 20; turn++) {
        run_programs(g);
        pollset_wait(&g->opener.set, 0);
        pollset_wait(&g->acceptor.set, 0);
        tick(g, 10 * KITH_MS);
    }
}

static size_t count_frames_of_dialogue(void)
{
    struct gateways g;

    open_gateways(&g, NO_FRAME);
    run_until_idle(&g);
    assert_true(g.answered && g.opener.ended && g.acceptor.ended);
    assert_false(g.opener.failed || g.acceptor.failed);
    size_t count = g.sent;

    close_gateways(&g);
    return count;
}

static void no_lost_frame_leaves_both_sides_waiting(void **)
{
    size_t count = count_frames_of_dialogue();

    for (size_t lost = 0; lost < count; lost++) {
        struct gateways g;

        open_gateways(&g, lost);
        run_until_idle(&g);
        tick(&g, STREAMS_KEEPALIVE_US);
        run_until_idle(&g);
        /* Two open ends would renew each other's timeout forever. */
        if (g.acceptor.in >= 0 && !g.acceptor.ended && !g.opener.ended)
            fail_msg("both sides wait after the loss of frame %zu", lost);
        tick(&g, STREAMS_TIMEOUT_US);
        assert_true(g.opener.ended);
        assert_true(g.opener.failed ? g.opener.retryable : g.answered);
        close_gateways(&g);
    }
}

static void an_idle_stream_stays_open(void **)
{
    for (int half_closed = 0; half_closed < 2; half_closed++) {
        struct gateways g;
        char text[16];

        open_gateways(&g, NO_FRAME);
        if (half_closed)
            shutdown(g.opener.out, SHUT_WR);
        for (int turn = 0; turn < 5; turn++)
            tick(&g, 10 * KITH_MS);
        tick(&g, STREAMS_KEEPALIVE_US);
        tick(&g, STREAMS_KEEPALIVE_US);
        assert_false(g.opener.ended || g.acceptor.ended);
        assert_int_equal(read(g.acceptor.in, text, sizeof(text)), strlen("question"));
        assert_int_equal(read(g.acceptor.in, text, sizeof(text)), half_closed ? 0 : -1);
        say(&g.acceptor, "answer");
        run_until_idle(&g);
        assert_true(g.answered && g.opener.ended && g.acceptor.ended);
        assert_false(g.opener.failed || g.acceptor.failed);
        close_gateways(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_lost_frame_leaves_both_sides_waiting),
        cmocka_unit_test(an_idle_stream_stays_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
