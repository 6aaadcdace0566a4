#include "daemon/mesh/ingress_ports.h"

#include <netinet/in.h>
#include <unistd.h>

#include "test.h"

/* Another program has the port for `busy_s` seconds. Returns after how many more the ingress takes it. */
static int seconds_until_taken(int busy_s)
{
    /* No other test uses this address, 127.0.0.254, so the port stays free. */
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK + 253)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0), waited_s = 0;
    struct ingress_ports p = {0};
    kith_time now_us = KITH_HOUR;

    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}), 0);
    ingress_ports_set_wanted(&p, &(struct haproxy_listeners){0},
                             &(struct effect_ingress){.listens = true,
                                                      .address = bytes_str("127.0.0.254"),
                                                      .http_port = ntohs(at.sin_port)});
    for (int i = 0; i <= busy_s; i++)
        assert_false(
            ingress_ports_probe(&p, /* running= */ true, /* https= */ false, now_us += KITH_SEC));
    close(fd);
    for (; !p.usable_n && waited_s < 1000; waited_s++) {
        assert_true(p.problem.len > 0);
        ingress_ports_probe(&p, /* running= */ true, /* https= */ false, now_us += KITH_SEC);
    }
    assert_int_equal(p.problem.len, 0);
    ingress_ports_deinit(&p);
    return waited_s;
}

static void a_restarting_program_keeps_its_port(void **state)
{
    (void)state;
    assert_int_equal(seconds_until_taken(100), 60);
}

static void a_brief_conflict_causes_no_long_outage(void **state)
{
    (void)state;
    assert_int_equal(seconds_until_taken(0), 1);
    assert_int_equal(seconds_until_taken(1), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restarting_program_keeps_its_port),
        cmocka_unit_test(a_brief_conflict_causes_no_long_outage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
