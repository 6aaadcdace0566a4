/* Byte streams between two peers over real loopback sockets. The test acts as the accepting peer's state machine. */
#include "test.h"

#include "core/wire/frame.h"
#include "daemon/transfer/stream_set.h"
#include "lib/base/default_ports.h"
#include "lib/os/clock.h"
#include "rig.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CALLER                                                                                     \
    (struct ulid)                                                                                  \
    {                                                                                              \
        {                                                                                          \
            1                                                                                      \
        }                                                                                          \
    }
#define CALLED                                                                                     \
    (struct ulid)                                                                                  \
    {                                                                                              \
        {                                                                                          \
            2                                                                                      \
        }                                                                                          \
    }

/* One end of a stream: what its user holds, and how it ended. */
struct end {
    int in, out; /* read from, written to by the test */
    bool over, again;
    char why[STREAMS_WHY_MAX + 1];
    uint64_t sent, got;
};

struct side {
    struct pollset set;
    struct stream_set_config config;
    struct stream_set *streams;
};

struct stage {
    struct rig_keys ring, own[2];
    struct curve keys[2];
    struct transport *peer; /* of the one that is called */
    void *elsewhere;        /* context of the caller's peer */
    struct side caller, called;
    struct stream_purpose purpose;
    struct end taken; /* the called one's user */
    struct stream *stream;
    const char *refusal; /* NULL: streams are taken */
};

static void on_ended(void *arg, const struct stream_result *r)
{
    struct end *e = arg;
    assert_false(e->over);
    e->over = true;
    e->again = r->retryable;
    e->sent = r->sent;
    e->got = r->received;
    snprintf(e->why, sizeof e->why, "%s", r->why != NULL ? r->why : "");
}

static struct stream_user user_of(struct end *e)
{
    int from[2], to[2];
    *e = (struct end){0};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, from), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, to), 0);
    e->out = from[0];
    e->in = to[0];
    return (struct stream_user){.from_fd = from[1], .to_fd = to[1], .ended = on_ended, .arg = e};
}

static void close_end(struct end *e)
{
    if (e->in > 0)
        close(e->in);
    if (e->out > 0)
        close(e->out);
    e->in = e->out = 0;
}

static int take(void *arg, struct stream *s, const struct stream_call *call,
                struct stream_user *ret, struct buf *why)
{
    struct stage *st = arg;
    assert_true(bytes_equal_str(call->header, "from the begin"));
    if (st->refusal != NULL) {
        buf_str(why, st->refusal);
        return 1;
    }
    close_end(&st->taken);
    st->stream = s;
    *ret = user_of(&st->taken);
    return 0;
}

static void open_side(struct side *s, struct ulid self, const struct curve *keys, void *context,
                      const struct stream_purpose *purpose)
{
    pollset_init(&s->set);
    s->config = (struct stream_set_config){.set = &s->set,
                                           .self = self,
                                           .boot = self,
                                           .keys = keys,
                                           .context = context,
                                           .purposes = purpose,
                                           .purposes_n = purpose != NULL};
    s->streams = stream_set_new(&s->config);
}

static void close_side(struct side *s)
{
    stream_set_free(s->streams);
    pollset_deinit(&s->set);
}

static void open_stage(struct stage *st)
{
    *st = (struct stage){.ring = rig_key_pair()};
    for (int i = 0; i < 2; i++) {
        st->own[i] = rig_key_pair();
        st->keys[i] = rig_member(&st->own[i], &st->ring);
    }
    st->peer = rig_transport(2, &st->keys[1]);
    assert_int_equal(transport_start(st->peer), 0);
    struct effect_ring ring = {st->ring.public, st->ring.secret};
    assert_int_equal(transport_set_ring(st->peer, &ring), 0);
    st->elsewhere = zmq_ctx_new();
    st->purpose = (struct stream_purpose){.name = "test", .accept = take, .arg = st};
    open_side(&st->caller, CALLER, &st->keys[0], st->elsewhere, NULL);
    open_side(&st->called, CALLED, &st->keys[1], transport_context(st->peer), &st->purpose);
}

static void close_stage(struct stage *st)
{
    close_side(&st->caller);
    close_side(&st->called);
    close_end(&st->taken);
    transport_free(st->peer);
    zmq_ctx_term(st->elsewhere);
}

/* As the machine does it with a member that lives. */
static void play_machine(struct stage *st)
{
    struct event_frame f;
    while (transport_receive(st->peer, TRANSPORT_OTHER, clock_now_us(), &f)) {
        struct ulid any = {0};
        struct frame frame;
        struct wire_error err;
        assert_int_equal(frame_unpack(&frame, f.frame, &any, &err), 0);
        assert_int_equal(frame.envelope.kind, WIRE_STREAM_OPEN); /* all others go past */
        assert_int_equal(key32_compare(&f.key, &st->own[0].public), 0);
        struct effect_stream e = {
            .node = CALLER, .accept = true, .route = f.route, .key = f.key, .frame = f.frame};
        assert_true(transport_add_bypass(st->peer, &e));
        stream_set_on_effect(st->called.streams, &e);
    }
}

static void turn_waiting(struct stage *st, kith_time wait_us)
{
    struct side *sides[] = {&st->caller, &st->called};
    pollset_wait(transport_pollset(st->peer), clock_now_us() + wait_us);
    transport_process(st->peer, clock_now_us());
    play_machine(st);
    for (size_t i = 0; i < 2; i++) {
        pollset_wait(&sides[i]->set, clock_now_us() + wait_us);
        stream_set_tick(sides[i]->streams, clock_now_us());
    }
}

static void turn(struct stage *st)
{
    turn_waiting(st, KITH_MS);
}

#define AWAIT(st, condition)                                                                       \
    do {                                                                                           \
        kith_time until_us = clock_now_us() + RIG_DEADLINE_US;                                     \
        while (!(condition)) {                                                                     \
            turn(st);                                                                              \
            if (clock_now_us() > until_us)                                                         \
                fail_msg("waited in vain for: %s", #condition);                                    \
        }                                                                                          \
    } while (0)

static struct stream *call_for(struct stage *st, struct end *e, const char *purpose)
{
    char uri[64];
    struct ulid cluster = {{9}};
    struct stream_user user = user_of(e);
    struct stream_call call = {
        .node = CALLED, .purpose = bytes_str(purpose), .header = bytes_str("from the begin")};
    snprintf(uri, sizeof uri, "tcp://%s:%d", rig_address(2), PORT_BASE + PORT_OFFSET(PORT_CLIENT));
    struct stream *s = stream_set_open(st->caller.streams, &call, bytes_str(uri), &cluster, &user);
    if (s == NULL) {
        close(user.from_fd);
        close(user.to_fd);
        close_end(e);
    }
    return s;
}

/* What has come at this end is this text, and nothing else for now. */
static bool has(struct end *e, const char *text)
{
    char got[100] = "";
    ssize_t n = recv(e->in, got, sizeof got - 1, MSG_PEEK);
    return n > 0 && strcmp(got, text) == 0;
}

static bool has_ended(struct end *e)
{
    char c;
    return recv(e->in, &c, 1, MSG_PEEK) == 0;
}

static void put(struct end *e, const char *text)
{
    assert_int_equal(write(e->out, text, strlen(text)), strlen(text));
}

static void both_directions_flow_and_close_independently(void **state)
{
    (void)state;
    struct stage st;
    struct end here;
    open_stage(&st);
    assert_non_null(call_for(&st, &here, "test"));
    put(&here, "question");
    AWAIT(&st, st.taken.in > 0 && has(&st.taken, "question"));
    shutdown(here.out, SHUT_WR);
    char gone[8];
    assert_int_equal(read(st.taken.in, gone, sizeof gone), sizeof gone);
    AWAIT(&st, has_ended(&st.taken));
    assert_false(here.over);

    put(&st.taken, "answer"); /* the other direction goes on */
    AWAIT(&st, has(&here, "answer"));
    shutdown(st.taken.out, SHUT_WR);
    AWAIT(&st, here.over && st.taken.over);
    assert_string_equal(here.why, "");
    assert_string_equal(st.taken.why, "");
    assert_int_equal(here.sent, 8);
    assert_int_equal(here.got, 6);
    assert_int_equal(st.taken.got, 8);
    close_end(&here);
    close_stage(&st);
}

/* Writes and reads as much as goes; bytes that say where they stand. */
static void push(struct end *e, uint32_t *at, uint32_t all)
{
    uint32_t words[4096];
    while (*at < all) {
        size_t n = all - *at < 4096 ? all - *at : 4096;
        for (size_t i = 0; i < n; i++)
            words[i] = *at + (uint32_t)i;
        ssize_t done = write(e->out, words, n * sizeof *words);
        if (done <= 0)
            return;
        assert_int_equal(done % (ssize_t)sizeof *words, 0);
        *at += (uint32_t)(done / (ssize_t)sizeof *words);
    }
}

static void pull(struct end *e, uint64_t *at)
{
    uint8_t bytes[65536];
    ssize_t n;
    while ((n = read(e->in, bytes, sizeof bytes)) > 0)
        for (ssize_t i = 0; i < n; i++, ++*at)
            if (bytes[i] != (uint8_t)(*at / 4 >> *at % 4 * 8))
                fail_msg("byte %llu is another one", (unsigned long long)*at);
}

static void a_reader_that_stops_stops_the_writer(void **state)
{
    enum { WORDS = 4 << 20 };
    (void)state;
    struct stage st;
    struct end here;
    uint32_t put_in = 0, before;
    uint64_t came_out = 0;
    open_stage(&st);
    assert_non_null(call_for(&st, &here, "test"));
    AWAIT(&st, st.taken.in > 0);
    kith_time deadline_us = clock_now_us() + RIG_DEADLINE_US;
    do { /* until the window is full and 50 turns have added nothing */
        before = put_in;
        for (int i = 0; i < 50; i++) {
            push(&here, &put_in, WORDS);
            turn(&st);
        }
    } while (put_in > before || (put_in * 4ull < FLOW_WINDOW && clock_now_us() < deadline_us));
    assert_true(put_in * 4ull < FLOW_WINDOW + (1u << 20)); /* and what sockets hold */
    assert_true(put_in * 4ull >= FLOW_WINDOW);

    while (came_out < 4ull * WORDS) {
        push(&here, &put_in, WORDS);
        turn(&st);
        pull(&st.taken, &came_out);
    }
    shutdown(here.out, SHUT_WR);
    shutdown(st.taken.out, SHUT_WR);
    AWAIT(&st, here.over && st.taken.over);
    assert_string_equal(here.why, "");
    assert_int_equal(st.taken.got, 4ull * WORDS);
    close_end(&here);
    close_stage(&st);
}

/* Writes one small frame in each turn of the sender, while the receiver stalls, until the sender stops reading. */
static void fill_connection(struct stage *st, struct side *sender, struct end *from,
                            uint32_t *words)
{
    for (int blocked = 0; blocked < 20;) {
        uint32_t before = *words;
        assert_string_equal(from->why, "");
        push(from, words, before + 16);
        blocked = *words == before ? blocked + 1 : 0;
        pollset_wait(&sender->set, blocked ? clock_now_us() + KITH_MS : 0);
        pollset_wait(transport_pollset(st->peer), 0);
        transport_process(st->peer, clock_now_us());
    }
}

static void a_full_queue_makes_the_sender_wait(void **state)
{
    (void)state;
    for (int caller_sends = 0; caller_sends < 2; caller_sends++) {
        struct stage st;
        struct end here;
        struct end *from = caller_sends ? &here : &st.taken, *to = caller_sends ? &st.taken : &here;
        uint32_t words = 0;
        uint64_t received = 0;
        open_stage(&st);
        call_for(&st, &here, "test");
        AWAIT(&st, st.taken.in > 0);
        put(to, "request");
        AWAIT(&st, has(from, "request"));
        fill_connection(&st, caller_sends ? &st.caller : &st.called, from, &words);
        assert_true(words > 16 * SOCKETS_HWM);
        shutdown(from->out, SHUT_WR);
        while (!has_ended(to)) {
            turn_waiting(&st, 0);
            pull(to, &received);
        }
        shutdown(to->out, SHUT_WR);
        AWAIT(&st, from->over && to->over);
        assert_string_equal(from->why, "");
        assert_string_equal(to->why, "");
        assert_int_equal(received, 4ull * words);
        close_end(&here);
        close_stage(&st);
    }
}

static void refused_stream_receives_the_reason(void **state)
{
    (void)state;
    struct stage st;
    struct end here;
    open_stage(&st);
    call_for(&st, &here, "unheard of");
    AWAIT(&st, here.over);
    assert_non_null(strstr(here.why, "unheard of"));
    assert_false(here.again);
    close_end(&here);
    st.refusal = "not today";
    call_for(&st, &here, "test");
    AWAIT(&st, here.over);
    assert_string_equal(here.why, "not today");
    close_end(&here);
    close_stage(&st);
}

/* Data written before the close is delivered first, followed by the reason. */
static void pending_data_arrives_before_the_close_reason(void **state)
{
    (void)state;
    struct stage st;
    struct end here;
    open_stage(&st);
    call_for(&st, &here, "test");
    AWAIT(&st, st.taken.in > 0);
    put(&st.taken, "all that I had");
    stream_finish(st.stream, "and then I failed");
    shutdown(st.taken.out, SHUT_WR);
    AWAIT(&st, here.over);
    assert_true(has(&here, "all that I had"));
    assert_string_equal(here.why, "and then I failed");
    assert_false(here.again);
    close_end(&here);
    close_stage(&st);
}

static void a_member_that_dies_loses_its_streams(void **state)
{
    (void)state;
    struct stage st;
    struct end here;
    open_stage(&st);
    call_for(&st, &here, "test");
    AWAIT(&st, st.taken.in > 0);
    stream_set_on_effect(st.called.streams, &(struct effect_stream){.node = {{7}}});
    turn(&st);
    assert_false(st.taken.over); /* that was another one */
    stream_set_on_effect(st.called.streams, &(struct effect_stream){.node = CALLER});
    assert_true(st.taken.over && st.taken.again);
    AWAIT(&st, here.over);
    assert_true(here.again);
    close_end(&here);
    close_stage(&st);
}

static void a_stream_ends_with_its_connection(void **state)
{
    (void)state;
    struct stage st;
    struct end here;
    open_stage(&st);
    call_for(&st, &here, "test");
    AWAIT(&st, st.taken.in > 0);
    struct effect_ring new_ring = {st.ring.public, rig_key_pair().secret};
    assert_int_equal(transport_set_ring(st.peer, &new_ring), 0); /* its sockets are bound again */
    AWAIT(&st, here.over);
    assert_true(here.again);
    close_end(&here);
    close_stage(&st);
}

static void number_of_streams_is_limited(void **state)
{
    (void)state;
    struct stage st;
    struct end ends[STREAMS_MAX + 1];
    open_stage(&st);
    for (int i = 0; i < STREAMS_MAX; i++)
        assert_non_null(call_for(&st, &ends[i], "test"));
    assert_null(call_for(&st, &ends[STREAMS_MAX], "test"));
    st.refusal = "not today"; /* those that come to be, come to an end */
    AWAIT(&st, ends[STREAMS_MAX - 1].over);
    assert_non_null(call_for(&st, &ends[STREAMS_MAX], "test"));
    AWAIT(&st, ends[STREAMS_MAX].over);
    for (int i = 0; i <= STREAMS_MAX; i++)
        close_end(&ends[i]);
    close_stage(&st);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_directions_flow_and_close_independently),
        cmocka_unit_test(a_reader_that_stops_stops_the_writer),
        cmocka_unit_test(a_full_queue_makes_the_sender_wait),
        cmocka_unit_test(refused_stream_receives_the_reason),
        cmocka_unit_test(pending_data_arrives_before_the_close_reason),
        cmocka_unit_test(a_member_that_dies_loses_its_streams),
        cmocka_unit_test(a_stream_ends_with_its_connection),
        cmocka_unit_test(number_of_streams_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
