#include "test.h"

#include "client/remote/host_facts.h"

static struct host_state with_service(const char *desired, int count, int healthy,
                                      struct arena *mem)
{
    return host_facts_parse_state(
        bytes_str(arena_printf(
            mem,
            "Welcome\nstatus=installed\nbuild=ab\ninfo={\"id\":\"A\",\"cluster\":\"C\"}\n"
            "members=[{\"id\":\"A\",\"addr\":\"[fd00::1]:6488\"}]\n"
            "services=[{\"name\":\"s\",\"desired\":\"%s\",\"count\":%d,\"healthy\":%d}]",
            desired, count, healthy)),
        mem);
}

static void a_member_and_its_services(void **state)
{
    struct arena mem = {0};
    struct host_state whole = with_service("running", 3, 3, &mem),
                      less = with_service("running", 3, 2, &mem);
    struct host_state scaled = with_service("running", 2, 2, &mem),
                      stopped = with_service("stopped", 3, 0, &mem);

    (void)state;
    assert_string_equal(whole.cluster, "C");
    assert_string_equal(whole.self->address, "fd00::1");
    assert_int_equal(whole.self->port, 6488);
    assert_non_null(host_facts_find_degraded(&whole, &less));
    assert_null(host_facts_find_degraded(&less, &less));
    assert_null(host_facts_find_degraded(&whole, &scaled));
    assert_null(host_facts_find_degraded(&whole, &stopped));
    arena_deinit(&mem);
}

static void an_installation_that_failed(void **state)
{
    struct arena mem = {0};
    struct host_state s = host_facts_parse_state(
        bytes_str("status=half-configured\nbuild=ab\ntoken_cluster=C\ninfo=\n"), &mem);

    (void)state;
    assert_string_equal(s.build, "");
    assert_string_equal(s.cluster, "C");
    assert_null(s.self);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_member_and_its_services),
                                       cmocka_unit_test(an_installation_that_failed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
