#include "test.h"

#include "client/remote/bind_choice.h"

/* Two cloud servers: a public address, a bridge that both have, and a private network. */
static const char *const first[] = {"192.0.2.1/24", "172.20.0.1/16", "10.0.0.1/24", "fd00::1/64"};
static const char *const second[] = {"198.51.100.2/24", "172.20.0.1/16", "10.0.0.2/24",
                                     "fd00::2/64"};

static void check(uint32_t addresses_n, const char *member, const char *ranges,
                  const char *expected)
{
    struct bind_host hosts[] = {{first, addresses_n, "192.0.2.1", member},
                                {second, addresses_n, "198.51.100.2", NULL}};
    struct arena mem = {0};

    bind_choice_assign(hosts, 2, ranges, &mem);
    assert_string_equal(hosts[1].chosen ? hosts[1].chosen : "none", expected);
    if (member)
        assert_string_equal(hosts[0].chosen, member);
    arena_deinit(&mem);
}

static void defaults(void **state)
{
    (void)state;
    check(4, NULL, NULL, "10.0.0.2");
    check(2, NULL, NULL, "198.51.100.2");
    check(4, "fd00::1", NULL, "fd00::2");
    check(4, "192.0.2.1", NULL, "198.51.100.2");
}

static void ranges_of_the_user(void **state)
{
    (void)state;
    check(4, NULL, "fd00::/8", "fd00::2");
    check(4, "10.0.0.1", "192.0.2.1,198.51.100.2", "198.51.100.2");
    check(4, NULL, "10.0.0.0/31", "none");
    assert_true(bind_choice_ranges_ok("10.0.0.0/8,::1"));
    assert_false(bind_choice_ranges_ok("10.0.0.0/33"));
    assert_false(bind_choice_ranges_ok("10.0.0.1,"));
    assert_false(bind_choice_ranges_ok("eth0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(defaults),
                                       cmocka_unit_test(ranges_of_the_user)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
