/* The options of a peer's sockets: admission while no ZAP handler runs, and closing. */
#include "test.h"

#include "daemon/net/sockets.h"
#include "daemon/net/zap.h"
#include "lib/os/clock.h"
#include "rig.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT       5484
#define START_US   KITH_SEC
#define HANDSHAKES (ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL)

/* A bound socket with keys; its context answers nobody who asks for admission. */
struct stall {
    void *ctx, *socket, *monitor;
    struct rig_keys ring;
    struct pollset set;
    struct zap *zap; /* NULL until start_handler() */
};

static void open_stall(struct stall *s, int type, const char *domain, int events)
{
    char uri[64];
    struct rig_keys own = rig_key_pair();
    s->ring = rig_key_pair();
    struct curve keys = rig_member(&own, &s->ring);
    s->ctx = zmq_ctx_new();
    s->zap = NULL;
    pollset_init(&s->set);
    s->socket = sockets_new_server(s->ctx, type, &keys, domain);
    s->monitor = sockets_new_monitor(s->ctx, s->socket, events);
    snprintf(uri, sizeof uri, "tcp://%s:%d", rig_address(1), PORT);
    assert_int_equal(zmq_bind(s->socket, uri), 0);
}

static void close_stall(struct stall *s)
{
    zmq_socket_monitor(s->socket, /* endpoint= */ NULL, 0);
    sockets_close(&s->monitor);
    sockets_close(&s->socket);
    zap_free(s->zap);
    pollset_deinit(&s->set);
    zmq_ctx_term(s->ctx);
}

/* The handler's time is an argument, so the speed of the machine does not decide when it replaces its socket. */
static void turn_handler(struct stall *s, kith_time now_us)
{
    pollset_wait(&s->set, /* until_us= */ 0);
    zap_process(s->zap, now_us);
}

/* What became of the next handshake. */
static int next_event(struct stall *s, kith_time now_us)
{
    struct sockets_event e;
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (!sockets_monitor_read(s->monitor, &e)) {
        if (clock_now_us() > until_us)
            fail_msg("nobody tried to get in");
        zmq_pollitem_t item = {.socket = s->monitor, .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, /* ms= */ 20);
        if (s->zap != NULL)
            turn_handler(s, now_us);
    }
    return e.event;
}

static void *knock(const struct stall *s, int type)
{
    char uri[64];
    struct rig_keys stranger = rig_key_pair();
    struct curve keys = {.own_public = stranger.public,
                         .own_secret = stranger.secret,
                         .ring_public = s->ring.public};
    void *socket = sockets_new_client(s->ctx, type, &keys, bytes_of(NULL, 0));
    snprintf(uri, sizeof uri, "tcp://%s:%d", rig_address(1), PORT);
    assert_int_equal(zmq_connect(socket, uri), 0);
    return socket;
}

static void no_subscriber_connects_without_a_zap_handler(void **state)
{
    (void)state;
    struct stall s;
    open_stall(&s, ZMQ_PUB, ZAP_PUB, HANDSHAKES);
    void *socket = knock(&s, ZMQ_SUB);
    assert_int_equal(next_event(&s, START_US), ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);
    sockets_close(&socket);
    close_stall(&s);
}

static void no_refusal(void *arg, const char *address, const char *why)
{
    (void)arg;
    fail_msg("%s: %s", address, why);
}

static void start_handler(struct stall *s)
{
    s->zap = zap_new(s->ctx, &s->set, no_refusal, /* arg= */ NULL);
}

static void early_subscriber_connects_once_the_zap_handler_runs(void **state)
{
    (void)state;
    struct stall s;
    open_stall(&s, ZMQ_ROUTER, ZAP_ROUTER, HANDSHAKES);
    void *socket = knock(&s, ZMQ_DEALER);
    assert_int_equal(next_event(&s, START_US), ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);

    start_handler(&s);
    int event;
    do
        event = next_event(&s, START_US);
    while (event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL); /* of an attempt before that */
    assert_int_equal(event, ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    sockets_close(&socket);
    close_stall(&s);
}

/* Completes one handshake at START_US, which schedules the replacement of the handler's socket. */
static void *use_handler(struct stall *s)
{
    open_stall(s, ZMQ_ROUTER, ZAP_ROUTER, HANDSHAKES);
    start_handler(s);
    void *socket = knock(s, ZMQ_DEALER);
    assert_int_equal(next_event(s, START_US), ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    turn_handler(s, START_US);
    assert_int_equal(zap_deadline(s->zap), START_US + ZAP_QUIET_US);
    return socket;
}

static void a_handshake_succeeds_while_the_handler_replaces_its_socket(void **state)
{
    (void)state;
    struct stall s;
    void *first = use_handler(&s);
    kith_time now_us = zap_deadline(s.zap);

    /* The request arrives after the wait and before the turn. */
    void *second = knock(&s, ZMQ_DEALER);
    struct pollfd request = {.fd = s.set.epoll_fd, .events = POLLIN};
    assert_int_equal(poll(&request, 1, RIG_DEADLINE_US / KITH_MS), 1);
    zap_process(s.zap, now_us);
    assert_int_equal(next_event(&s, now_us), ZMQ_EVENT_HANDSHAKE_SUCCEEDED);

    void *third = knock(&s, ZMQ_DEALER);
    assert_int_equal(next_event(&s, now_us), ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    sockets_close(&first);
    sockets_close(&second);
    sockets_close(&third);
    close_stall(&s);
}

/* Connects to the handler as libzmq's I/O thread does. The test then decides when the request follows. */
static void *connect_to_handler(const struct stall *s)
{
    void *socket = zmq_socket(s->ctx, ZMQ_REQ);
    sockets_set(socket, ZMQ_LINGER, 0);
    sockets_set(socket, ZMQ_RCVTIMEO, RIG_DEADLINE_US / KITH_MS);
    assert_int_equal(zmq_connect(socket, "inproc://zeromq.zap.01"), 0);
    return socket;
}

static void send_request(void *socket, const char *domain, const struct key32 *key)
{
    const char *parts[] = {"1.0", "1", domain, "127.0.0.1", "", "CURVE"};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        assert_true(zmq_send(socket, parts[i], strlen(parts[i]), ZMQ_SNDMORE) >= 0);
    assert_int_equal(zmq_send(socket, key->b, sizeof key->b, 0), sizeof key->b);
}

static void assert_accepted(void *socket)
{
    const char *expected[] = {"1.0", "1", "200"};
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        char part[8] = "";
        assert_true(zmq_recv(socket, part, sizeof part - 1, 0) >= 0);
        assert_string_equal(part, expected[i]);
    }
}

static void the_previous_socket_answers_a_late_request_and_then_closes(void **state)
{
    (void)state;
    struct stall s;
    void *first = use_handler(&s);
    void *late = connect_to_handler(&s);
    struct key32 key = rig_key_pair().public;
    kith_time now_us = zap_deadline(s.zap);
    turn_handler(&s, now_us);
    assert_int_equal(zap_deadline(s.zap), now_us + ZAP_DRAIN_US);

    /* The request arrives at the last moment, and has to wait for its key. */
    now_us += ZAP_DRAIN_US;
    pollset_wait(&s.set, /* until_us= */ 0);
    send_request(late, ZAP_PUB, &key);
    zap_process(s.zap, now_us);
    assert_int_equal(zap_deadline(s.zap), now_us + ZAP_TIMEOUT_US);
    assert_true(zap_admit(s.zap, &key, /* on= */ true));
    assert_accepted(late);

    /* An idle daemon does not wake up for the handler. */
    turn_handler(&s, zap_deadline(s.zap));
    assert_int_equal(zap_deadline(s.zap), KITH_NEVER);
    sockets_close(&late);
    sockets_close(&first);
    close_stall(&s);
}

/* Sends what is no ZeroMQ, and waits until it is cut off for that: then the events of this connection are out. */
static void visit_with_garbage(void)
{
    static const char garbage[64] = "GET / HTTP/1.1\r\n";
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    struct timeval timeout = {.tv_sec = RIG_DEADLINE_US / KITH_SEC};
    char byte;
    inet_pton(AF_INET, rig_address(1), &to.sin_addr);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(send(fd, garbage, sizeof garbage, MSG_NOSIGNAL), sizeof garbage);
    ssize_t got;
    while ((got = recv(fd, &byte, sizeof byte, 0)) > 0)
        ;
    if (got < 0 && errno == EAGAIN)
        fail_msg("libzmq's thread hangs: nobody reads the events of its sockets");
    close(fd);
}

static void socket_closes_despite_unread_monitor_events(void **state)
{
    (void)state;
    struct stall s;
    open_stall(&s, ZMQ_ROUTER, ZAP_ROUTER, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED);
    for (int i = 0; i < 1100; i++)
        visit_with_garbage();
    alarm(RIG_DEADLINE_US / KITH_SEC); /* it would wait for ever */
    close_stall(&s);
    alarm(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_subscriber_connects_without_a_zap_handler),
        cmocka_unit_test(early_subscriber_connects_once_the_zap_handler_runs),
        cmocka_unit_test(a_handshake_succeeds_while_the_handler_replaces_its_socket),
        cmocka_unit_test(the_previous_socket_answers_a_late_request_and_then_closes),
        cmocka_unit_test(socket_closes_despite_unread_monitor_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
