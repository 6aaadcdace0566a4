#include "daemon/transfer/bypass.h"

#include "lib/os/clock.h"
#include "test.h"

#include <string.h>

struct both {
    void *context, *streams; /* the streams' end */
    struct pollset set;
    struct bypass peer;
};

static void open_both(struct both *b)
{
    *b = (struct both){.context = zmq_ctx_new()};
    pollset_init(&b->set);
    bypass_open(&b->peer, b->context, &b->set);
    b->streams = bypass_connect(b->context);
}

static void close_both(struct both *b)
{
    bypass_close(&b->peer);
    pollset_deinit(&b->set);
    zmq_close(b->streams);
    zmq_ctx_term(b->context);
}

/* Whether a frame with this text, by this route and key, goes past. */
static bool passes(struct both *b, uint64_t route, uint8_t key, const char *text)
{
    struct key32 k = {{key}};
    zmq_msg_t msg;
    zmq_msg_init_size(&msg, strlen(text));
    memcpy(zmq_msg_data(&msg), text, strlen(text));
    bool took = bypass_divert(&b->peer, route, &k, &msg);
    zmq_msg_close(&msg);
    return took;
}

struct connection {
    enum bypass_outcome outcome;
    char sent[32];
};

static enum bypass_outcome record_frame(void *arg, uint64_t route, zmq_msg_t *frame)
{
    struct connection *c = (struct connection *)arg + route;
    if (c->outcome == BYPASS_SENT)
        memcpy(c->sent + strlen(c->sent), zmq_msg_data(frame), zmq_msg_size(frame));
    return c->outcome;
}

static void expect_signal(struct both *b, uint64_t route, enum bypass_kind kind)
{
    struct bypass_header header;
    assert_true(bypass_receive(b->streams, &header, NULL));
    assert_int_equal(header.route, route);
    assert_int_equal(header.kind, kind);
}

static void a_full_connection_delays_only_its_own_frames(void **state)
{
    (void)state;
    struct both b;
    struct connection to[] = {
        {.outcome = BYPASS_FULL}, {.outcome = BYPASS_FULL}, {.outcome = BYPASS_SENT}};
    open_both(&b);
    for (uint64_t route = 0; route < 3; route++) {
        assert_true(bypass_add_route(&b.peer, route, &(struct key32){{0}}));
        bypass_send(b.streams, route, bytes_str("data "));
        bypass_send(b.streams, route, bytes_str("end"));
        bypass_signal(b.streams, route, BYPASS_CLOSE);
    }
    bypass_forward(&b.peer, record_frame, to, 0);
    assert_string_equal(to[2].sent, "data end");
    expect_signal(&b, 0, BYPASS_PAUSE);
    expect_signal(&b, 1, BYPASS_PAUSE);
    assert_int_equal(bypass_deadline(&b.peer), BYPASS_RETRY_US);

    to[0].outcome = BYPASS_SENT;
    bypass_forward(&b.peer, record_frame, to, KITH_MIN);
    assert_string_equal(to[0].sent, "data end");
    expect_signal(&b, 0, BYPASS_RESUME);

    to[1].outcome = BYPASS_BROKEN;
    bypass_forward(&b.peer, record_frame, to, 2 * KITH_MIN);
    expect_signal(&b, 1, BYPASS_CLOSE);
    assert_false(bypass_is_used(&b.peer));
    assert_int_equal(bypass_deadline(&b.peer), KITH_NEVER);
    close_both(&b);
}

static void only_registered_routes_use_the_bypass(void **state)
{
    (void)state;
    struct both b;
    struct key32 key = {{5}};
    struct bypass_header header;
    struct connection to[4] = {0};
    zmq_msg_t msg;
    zmq_msg_init(&msg);
    open_both(&b);
    assert_false(passes(&b, 3, 5, "too early"));
    assert_true(bypass_add_route(&b.peer, 3, &key));
    assert_false(passes(&b, 4, 5, "another route"));
    assert_false(passes(&b, 3, 6, "another key"));
    assert_true(passes(&b, 3, 5, "its own"));
    assert_true(bypass_receive(b.streams, &header, &msg));
    assert_int_equal(header.route, 3);
    assert_int_equal(zmq_msg_size(&msg), 7);
    assert_false(bypass_receive(b.streams, &header, &msg));

    bypass_send(b.streams, 3, bytes_str("back"));
    bypass_signal(b.streams, 3, BYPASS_CLOSE);
    bypass_forward(&b.peer, record_frame, to, 0);
    assert_string_equal(to[3].sent, "back");
    assert_false(passes(&b, 3, 5, "too late"));
    zmq_msg_close(&msg);
    close_both(&b);
}

static void number_of_routes_is_limited(void **state)
{
    (void)state;
    struct both b;
    struct key32 key = {{0}};
    open_both(&b);
    for (uint64_t i = 1; i <= BYPASS_ROUTES_MAX; i++)
        assert_true(bypass_add_route(&b.peer, i, &key));
    assert_true(bypass_add_route(&b.peer, 1, &key)); /* it is one of them */
    assert_false(bypass_add_route(&b.peer, BYPASS_ROUTES_MAX + 1, &key));
    close_both(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_registered_routes_use_the_bypass),
        cmocka_unit_test(a_full_connection_delays_only_its_own_frames),
        cmocka_unit_test(number_of_routes_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
