#include "core/control/common/hostaddr.h"

#include "test.h"

static const struct bytes interfaces[] = {{(const uint8_t *)"127.0.0.1", 9},
                                          {(const uint8_t *)"10.0.0.5", 8},
                                          {(const uint8_t *)"fd00::5", 7}};

static struct hostaddr started(const char *host, const char *bind)
{
    struct hostaddr h = {0};
    struct event_start start = {.host = bytes_str(host),
                                .bind = bytes_str(bind),
                                .interfaces = interfaces,
                                .interfaces_n = 3};

    hostaddr_init(&h, &start);
    return h;
}

static void test_services_bind_the_advertised_address_if_it_is_local(void **state)
{
    (void)state;
    struct hostaddr h = started("10.0.0.5", "0.0.0.0");

    assert_string_equal(h.advertised, "10.0.0.5");
    assert_string_equal(h.bind, "10.0.0.5");
    assert_true(bytes_equal_str(hostaddr_local(&h), "10.0.0.5"));
    assert_true(hostaddr_has(&h, bytes_str("fd00::5")));
    assert_true(hostaddr_has(&h, bytes_str("127.0.40.1")));
    assert_false(hostaddr_has(&h, bytes_str("10.0.0.50")));
    assert_false(hostaddr_has(&h, bytes_str("127")));
    hostaddr_deinit(&h);
}

static void test_behind_nat_services_bind_the_daemon_address(void **state)
{
    (void)state;
    struct hostaddr h = started("203.0.113.7", "10.0.0.5");

    assert_string_equal(h.advertised, "203.0.113.7");
    assert_string_equal(h.bind, "10.0.0.5");
    hostaddr_deinit(&h);

    h = started("203.0.113.7", "0.0.0.0");
    assert_string_equal(h.bind, "0.0.0.0");
    assert_true(bytes_equal_str(hostaddr_local(&h), "127.0.0.1"));
    hostaddr_deinit(&h);

    h = started("2001:db8::7", "::");
    assert_true(bytes_equal_str(hostaddr_local(&h), "::1"));
    hostaddr_deinit(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_services_bind_the_advertised_address_if_it_is_local),
        cmocka_unit_test(test_behind_nat_services_bind_the_daemon_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
