#include "client/diagnose/probe_output.h"
#include "client/diagnose/tcp_probe.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "test.h"

static enum probe_result diagnose(enum kith_client_result result, struct client_status seen)
{
    struct probe_peer p = {.addr = "/no/such/socket", .status = seen};

    peer_probe_diagnose(&p, result, "", /* insecure= */ false);
    return p.result;
}

static void a_failure_is_classified_by_how_far_the_client_got(void **state)
{
    (void)state;
    assert_int_equal(diagnose(KITH_CLIENT_BAD_KEY, (struct client_status){0}), PROBE_NO_KEY);
    assert_int_equal(diagnose(KITH_CLIENT_UNREACHABLE, (struct client_status){0}),
                     PROBE_UNREACHABLE);
    assert_int_equal(diagnose(KITH_CLIENT_TIMEOUT, (struct client_status){.stage = CLIENT_CONNECTED,
                                                                          .state = LINK_TRYING}),
                     PROBE_HANDSHAKE_TIMEOUT);
    assert_int_equal(
        diagnose(KITH_CLIENT_TIMEOUT, (struct client_status){.stage = CLIENT_HANDSHAKE_DONE}),
        PROBE_NO_RESPONSE);
    assert_int_equal(
        diagnose(KITH_CLIENT_REFUSED, (struct client_status){.stage = CLIENT_RESPONDED}),
        PROBE_NOT_ADMITTED);
    assert_int_equal(
        diagnose(KITH_CLIENT_REFUSED, (struct client_status){.stage = CLIENT_RESPONDED,
                                                             .frame_problem = FRAME_BAD_PROTO}),
        PROBE_VERSION);
}

static void the_shortest_round_trip_determines_the_clock_offset(void **state)
{
    (void)state;
    struct probe_peer p = {0};

    peer_probe_add_ping(&p, 1000, 800, 9000);
    peer_probe_add_ping(&p, 2000, 200, 7100);
    peer_probe_add_ping(&p, 3000, 400, 9900);
    assert_int_equal(p.ahead_us, 5000);
    assert_int_equal(p.ahead_error_us, 100);
    assert_memory_equal(p.rtts_us, ((kith_time[]){200, 400, 800}), 3 * sizeof(kith_time));
    assert_true(peer_probe_wants_ping(&p, 10 * PROBE_PINGS_US)); /* fewer than the minimum */
}

static void peers_that_disagree_are_reported(void **state)
{
    (void)state;
    struct member_info alive = {.id = {{3}}, .name = bytes_str("h3"), .state = MEMBER_STATE_ALIVE},
                       dead = alive;
    struct probe_peer peers[] = {
        {.addr = "a",
         .rtts_n = 1,
         .members = &(struct member_list){.members = &alive, .members_n = 1}},
        {.addr = "b",
         .rtts_n = 1,
         .members = &(struct member_list){.members = &dead, .members_n = 1}}};
    struct probe_report r = {.peers = peers, .peers_n = 2};
    struct arena mem = {0};
    struct buf out = {0};

    peer_probe_compare(&r, &mem);
    assert_true(peer_probe_passed(&r));
    dead.state = MEMBER_STATE_DEAD;
    peers[1].ahead_us = KITH_SEC;
    peer_probe_compare(&r, &mem);
    assert_false(peer_probe_passed(&r));
    probe_output_print(&out, &r);
    assert_non_null(strstr(buf_cstr(&out), "They differ:\n"
                                           "  clock: +0.000 s at a; +1.000 s at b\n"
                                           "  member h3: alive at a; dead at b\n"));
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void a_port_accepts_only_while_something_listens(void **state)
{
    (void)state;
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(own);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char address[40];

    assert_int_equal(bind(fd, (struct sockaddr *)&own, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &len), 0);
    snprintf(address, sizeof(address), "tcp://127.0.0.1:%u", ntohs(own.sin_port));
    assert_false(tcp_probe_accepts(bytes_str(address)));
    assert_int_equal(listen(fd, 1), 0);
    assert_true(tcp_probe_accepts(bytes_str(address)));
    assert_false(tcp_probe_accepts(bytes_str("/no/such/socket")));
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failure_is_classified_by_how_far_the_client_got),
        cmocka_unit_test(the_shortest_round_trip_determines_the_clock_offset),
        cmocka_unit_test(peers_that_disagree_are_reported),
        cmocka_unit_test(a_port_accepts_only_while_something_listens),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
