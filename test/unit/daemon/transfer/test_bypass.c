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

static void only_registered_routes_use_the_bypass(void **state)
{
    (void)state;
    struct both b;
    struct key32 key = {{5}};
    uint64_t route = 0;
    zmq_msg_t msg;
    zmq_msg_init(&msg);
    open_both(&b);
    assert_false(passes(&b, 3, 5, "too early"));
    assert_true(bypass_add_route(&b.peer, 3, &key));
    assert_false(passes(&b, 4, 5, "another route"));
    assert_false(passes(&b, 3, 6, "another key"));
    assert_true(passes(&b, 3, 5, "its own"));
    assert_true(bypass_receive(b.streams, &route, &msg));
    assert_int_equal(route, 3);
    assert_int_equal(zmq_msg_size(&msg), 7);
    assert_false(bypass_receive(b.streams, &route, &msg));

    bypass_send(b.streams, 3, bytes_str("back"));
    bypass_send(b.streams, 3, bytes_of(NULL, 0)); /* it is over */
    assert_true(bypass_next_outgoing(&b.peer, &route, &msg));
    assert_int_equal(zmq_msg_size(&msg), 4);
    assert_false(bypass_next_outgoing(&b.peer, &route, &msg));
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
        cmocka_unit_test(number_of_routes_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
