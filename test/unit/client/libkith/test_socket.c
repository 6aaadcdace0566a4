#include <zmq.h>

#include "client/libkith/zmq_weak.h"
#include "kith/socket.h"

#include "lookup_dir.h"

#include "test.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert(ZMQ_PAIR_ == ZMQ_PAIR && ZMQ_REQ_ == ZMQ_REQ && ZMQ_DEALER_ == ZMQ_DEALER &&
                  ZMQ_ROUTER_ == ZMQ_ROUTER,
              "types");
static_assert(ZMQ_ROUTING_ID_ == ZMQ_ROUTING_ID && ZMQ_EVENTS_ == ZMQ_EVENTS &&
                  ZMQ_LINGER_ == ZMQ_LINGER && ZMQ_ROUTER_MANDATORY_ == ZMQ_ROUTER_MANDATORY &&
                  ZMQ_IMMEDIATE_ == ZMQ_IMMEDIATE && ZMQ_IPV6_ == ZMQ_IPV6 &&
                  ZMQ_REQ_CORRELATE_ == ZMQ_REQ_CORRELATE && ZMQ_REQ_RELAXED_ == ZMQ_REQ_RELAXED,
              "options");
static_assert(ZMQ_DONTWAIT_ == ZMQ_DONTWAIT && ZMQ_SNDMORE_ == ZMQ_SNDMORE &&
                  ZMQ_POLLIN_ == ZMQ_POLLIN && ZMQ_POLLOUT_ == ZMQ_POLLOUT,
              "flags");
static_assert(sizeof(zmq_msg_t) == 64 && offsetof(zmq_pollitem_t, events) == 12, "structs");

#define WAIT_MS 10000

struct instance {
    void *socket;
    uint16_t port;
};

static struct instance serve(void *context, int type)
{
    struct instance ret = {.socket = zmq_socket(context, type)};
    char at[64];
    size_t len = sizeof(at);
    int wait_ms = WAIT_MS, linger = 0;
    zmq_setsockopt(ret.socket, ZMQ_RCVTIMEO, &wait_ms, sizeof(wait_ms));
    zmq_setsockopt(ret.socket, ZMQ_LINGER, &linger, sizeof(linger));
    assert_int_equal(zmq_bind(ret.socket, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(zmq_getsockopt(ret.socket, ZMQ_LAST_ENDPOINT, at, &len), 0);
    ret.port = (uint16_t)atoi(strrchr(at, ':') + 1);
    return ret;
}

/* Replaces the service's instances in the lookup file. */
static void told(struct lookup_dir *p, const struct instance *all, uint32_t n)
{
    struct lookup_endpoint list[4];
    for (uint32_t i = 0; i < n; i++)
        list[i] = (struct lookup_endpoint){
            .addr = bytes_str("127.0.0.1"), .port = all[i].port, .weight = 100};
    if (!p->file)
        lookup_dir_start(p);
    assert_int_equal(
        lookup_file_put(p->file, &(struct lookup_service){.name_space = bytes_str("default"),
                                                          .name = bytes_str("prices"),
                                                          .endpoints = list,
                                                          .endpoints_n = n}),
        0);
    assert_int_equal(lookup_file_publish(p->file), 0);
}

static void *open_socket(struct kith_reader *k, void *context, int type)
{
    void *s = kith_socket(k, context, type, "prices", NULL);
    int wait_ms = WAIT_MS;
    assert_non_null(s);
    zmq_setsockopt(s, ZMQ_RCVTIMEO, &wait_ms, sizeof(wait_ms));
    return s;
}

static void say(void *socket, const char *text)
{
    assert_int_equal(zmq_send(socket, text, strlen(text), 0), strlen(text));
}

static void hear(void *socket, const char *text)
{
    char is[64] = "";
    assert_true(zmq_recv(socket, is, sizeof(is) - 1, 0) >= 0);
    assert_string_equal(is, text);
}

static unsigned threads(void)
{
    DIR *all = opendir("/proc/self/task");
    unsigned n = 0;
    while (readdir(all))
        n++;
    closedir(all);
    return n;
}

static void requests_go_where_the_service_has_moved(void **state)
{
    struct lookup_dir *p = *state;
    void *context = zmq_ctx_new();
    struct instance one = serve(context, ZMQ_REP), other;
    told(p, &one, 1);
    struct kith_reader *k = kith_open(p->path);
    unsigned before = threads();
    void *s = open_socket(k, context, ZMQ_REQ);
    say(s, "tea");
    hear(one.socket, "tea");
    say(one.socket, "3");
    hear(s, "3");
    other = serve(context, ZMQ_REP);
    told(p, &other, 1);
    zmq_close(one.socket);
    int soon_ms = 200;
    char is[8] = "";
    zmq_setsockopt(other.socket, ZMQ_RCVTIMEO, &soon_ms, sizeof(soon_ms));
    zmq_setsockopt(s, ZMQ_RCVTIMEO, &soon_ms, sizeof(soon_ms));
    for (int64_t until_ms = lookup_dir_now_ms() + WAIT_MS; strcmp(is, "4") != 0;) {
        assert_true(lookup_dir_now_ms() < until_ms);
        say(s, "coffee"); /* abandons the previous request, whose server may be gone */
        /* Answer every queued request, or one late request would make all later replies stale. */
        while (zmq_recv(other.socket, is, sizeof(is), 0) >= 0)
            say(other.socket, "4");
        memset(is, 0, sizeof(is));
        zmq_recv(s, is, sizeof(is) - 1, 0);
    }
    zmq_close(s);
    for (int64_t until_ms = lookup_dir_now_ms() + WAIT_MS; threads() > before;)
        assert_true(lookup_dir_now_ms() < until_ms);
    zmq_close(other.socket);
    zmq_ctx_term(context);
    kith_close(k);
}

static void work_is_shared_and_results_are_gathered(void **state)
{
    struct lookup_dir *p = *state;
    void *context = zmq_ctx_new();
    struct instance workers[] = {serve(context, ZMQ_PULL), serve(context, ZMQ_PULL)};
    told(p, workers, 2);
    struct kith_reader *k = kith_open(p->path);
    void *s = open_socket(k, context, ZMQ_PUSH);
    int jobs[2] = {0}; /* all go to one worker for as long as only its connection stands */
    for (int64_t until_ms = lookup_dir_now_ms() + WAIT_MS; !jobs[0] || !jobs[1];) {
        zmq_pollitem_t items[] = {{.socket = workers[0].socket, .events = ZMQ_POLLIN},
                                  {.socket = workers[1].socket, .events = ZMQ_POLLIN}};
        assert_true(lookup_dir_now_ms() < until_ms);
        say(s, "job");
        assert_int_equal(zmq_poll(items, 2, WAIT_MS), 1);
        int got = items[0].revents ? 0 : 1;
        hear(workers[got].socket, "job");
        jobs[got]++;
    }
    zmq_close(s);
    struct instance source = serve(context, ZMQ_PUSH);
    told(p, &source, 1);
    s = open_socket(k, context, ZMQ_PULL);
    say(source.socket, "result");
    hear(s, "result");
    zmq_close(s);
    zmq_close(source.socket);
    zmq_close(workers[0].socket);
    zmq_close(workers[1].socket);
    zmq_ctx_term(context);
    kith_close(k);
}

/* ROUTER addresses a specific peer, and PAIR has one peer at a time. */
static void router_and_pair_sockets_keep_their_semantics(void **state)
{
    struct lookup_dir *p = *state;
    void *context = zmq_ctx_new();
    struct instance one = serve(context, ZMQ_DEALER), other;
    char name[64];
    told(p, &one, 1);
    struct kith_reader *k = kith_open(p->path);
    void *s = open_socket(k, context, ZMQ_ROUTER);
    say(one.socket, "here");
    int len = zmq_recv(s, name, sizeof(name), 0);
    assert_true(len > 0);
    hear(s, "here");
    zmq_send(s, name, (size_t)len, ZMQ_SNDMORE);
    say(s, "to you");
    hear(one.socket, "to you");
    zmq_close(s);
    zmq_close(one.socket);

    one = serve(context, ZMQ_PAIR);
    told(p, &one, 1);
    s = open_socket(k, context, ZMQ_PAIR);
    say(s, "hello");
    hear(one.socket, "hello");
    other = serve(context, ZMQ_PAIR);
    told(p, &other, 1);
    say(other.socket, "it is me now");
    hear(s, "it is me now");
    zmq_close(s);
    zmq_close(one.socket);
    zmq_close(other.socket);
    zmq_ctx_term(context);
    kith_close(k);
}

static void socket_waits_for_its_service_to_appear(void **state)
{
    struct lookup_dir *p = *state;
    void *context = zmq_ctx_new();
    struct kith_reader *k = kith_open(p->path);
    void *s = open_socket(k, context, ZMQ_DEALER);
    say(s, "early");
    struct instance one = serve(context, ZMQ_ROUTER);
    told(p, &one, 1);
    char name[64];
    assert_true(zmq_recv(one.socket, name, sizeof(name), 0) > 0);
    hear(one.socket, "early");
    assert_null(kith_socket(k, context, 99, "prices", NULL));
    assert_int_equal(errno, EINVAL);
    zmq_close(s);
    zmq_close(one.socket);
    zmq_ctx_term(context);
    kith_close(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(requests_go_where_the_service_has_moved, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(work_is_shared_and_results_are_gathered, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(router_and_pair_sockets_keep_their_semantics,
                                        lookup_dir_setup, lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(socket_waits_for_its_service_to_appear, lookup_dir_setup,
                                        lookup_dir_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
