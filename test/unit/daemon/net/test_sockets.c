/* What every socket of a peer does by its options: who gets in while nobody answers for the keys, and how it closes. */
#include "test.h"

#include "daemon/net/sockets.h"
#include "daemon/net/zap.h"
#include "os/clock.h"
#include "rig.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT       5484
#define HANDSHAKES (ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL)

/* A bound socket with keys; its context answers nobody who asks for admission. */
struct stall {
    void *ctx, *socket, *monitor;
    struct rig_keys ring;
};

static void open_stall(struct stall *s, int type, const char *domain, int events)
{
    char uri[64];
    struct rig_keys own = rig_key_pair();
    s->ring = rig_key_pair();
    struct curve keys = rig_member(&own, &s->ring);
    s->ctx = zmq_ctx_new();
    s->socket = sockets_server(s->ctx, type, &keys, domain);
    s->monitor = sockets_monitor(s->ctx, s->socket, events);
    snprintf(uri, sizeof uri, "tcp://%s:%d", rig_address(1), PORT);
    assert_int_equal(zmq_bind(s->socket, uri), 0);
}

static void close_stall(struct stall *s)
{
    zmq_socket_monitor(s->socket, /* endpoint= */ NULL, 0);
    sockets_close(&s->monitor);
    sockets_close(&s->socket);
    zmq_ctx_term(s->ctx);
}

/* What became of the next handshake. */
static int next_event(const struct stall *s, struct zap *zap)
{
    struct sockets_event e;
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (!sockets_monitor_read(s->monitor, &e)) {
        if (clock_now_us() > until_us)
            fail_msg("nobody tried to get in");
        zmq_pollitem_t item = {.socket = s->monitor, .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, /* ms= */ 20);
        if (zap != NULL)
            zap_answer(zap, clock_now_us());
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
    void *socket = sockets_client(s->ctx, type, &keys, bytes_of(NULL, 0));
    snprintf(uri, sizeof uri, "tcp://%s:%d", rig_address(1), PORT);
    assert_int_equal(zmq_connect(socket, uri), 0);
    return socket;
}

static void nobody_subscribes_while_nobody_answers_for_the_keys(void **state)
{
    (void)state;
    struct stall s;
    open_stall(&s, ZMQ_PUB, ZAP_PUB, HANDSHAKES);
    void *socket = knock(&s, ZMQ_SUB);
    assert_int_equal(next_event(&s, /* zap= */ NULL), ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);
    sockets_close(&socket);
    close_stall(&s);
}

static void no_refusal(void *arg, const char *address, const char *why)
{
    (void)arg;
    fail_msg("%s: %s", address, why);
}

static void whoever_came_too_early_gets_in_once_somebody_answers(void **state)
{
    (void)state;
    struct stall s;
    open_stall(&s, ZMQ_ROUTER, ZAP_ROUTER, HANDSHAKES);
    void *socket = knock(&s, ZMQ_DEALER);
    assert_int_equal(next_event(&s, /* zap= */ NULL), ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);

    struct zap *zap = zap_new(s.ctx, no_refusal, /* closing= */ NULL, /* arg= */ NULL);
    int event;
    do
        event = next_event(&s, zap);
    while (event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL); /* of an attempt before that */
    assert_int_equal(event, ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    sockets_close(&socket);
    zap_free(zap);
    close_stall(&s);
}

/* Sends what is no ZeroMQ, and waits until it is cut off for that: then the events of this connection are out. */
static void visit_with_garbage(void)
{
    static const char garbage[64] = "GET / HTTP/1.1\r\n";
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    struct timeval patience = {.tv_sec = RIG_DEADLINE_US / KITH_SEC};
    char byte;
    inet_pton(AF_INET, rig_address(1), &to.sin_addr);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(send(fd, garbage, sizeof garbage, MSG_NOSIGNAL), sizeof garbage);
    ssize_t got;
    while ((got = recv(fd, &byte, sizeof byte, 0)) > 0)
        ;
    if (got < 0 && errno == EAGAIN)
        fail_msg("libzmq's thread stands still: nobody reads the events of its sockets");
    close(fd);
}

static void a_socket_closes_however_many_of_its_events_nobody_has_read(void **state)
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
        cmocka_unit_test(nobody_subscribes_while_nobody_answers_for_the_keys),
        cmocka_unit_test(whoever_came_too_early_gets_in_once_somebody_answers),
        cmocka_unit_test(a_socket_closes_however_many_of_its_events_nobody_has_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
