#include "test.h"

#include "daemon/log_throttle.h"
#include <stdio.h>

static void repeated_message_is_logged_hourly_with_a_count(void **state)
{
    (void)state;
    struct log_throttle *h = log_throttle_new();
    uint64_t before = 7;
    assert_true(log_throttle_allow(h, "10.0.0.1", "wrong key", 0, &before));
    assert_int_equal(before, 0);
    for (int i = 1; i <= 10; i++)
        assert_false(log_throttle_allow(h, "10.0.0.1", "wrong key", i * KITH_MIN, &before));
    assert_true(log_throttle_allow(h, "10.0.0.1", "wrong key", KITH_HOUR, &before));
    assert_int_equal(before, 10);
    log_throttle_free(h);
}

static void each_reason_and_address_is_throttled_separately(void **state)
{
    (void)state;
    struct log_throttle *h = log_throttle_new();
    uint64_t before;
    assert_true(log_throttle_allow(h, "10.0.0.1", "wrong key", 0, &before));
    assert_true(log_throttle_allow(h, "10.0.0.1", "garbage", 0, &before));
    assert_true(log_throttle_allow(h, "10.0.0.2", "wrong key", 0, &before));
    log_throttle_free(h);
}

static void a_flood_of_addresses_shares_one_entry(void **state)
{
    (void)state;
    struct log_throttle *h = log_throttle_new();
    uint64_t before;
    int said = 0;
    for (int i = 0; i < 10 * LOG_THROTTLE_MAX; i++) {
        char address[32];
        snprintf(address, sizeof address, "a%d", i);
        said += log_throttle_allow(h, address, "garbage", 0, &before);
    }
    assert_int_equal(said, LOG_THROTTLE_MAX + 1);
    /* Two hours later the table has room again. */
    assert_true(log_throttle_allow(h, "new", "garbage", 2 * KITH_HOUR, &before));
    log_throttle_free(h);
}

static void entries_with_suppressed_lines_are_evicted(void **state)
{
    (void)state;
    struct log_throttle *h = log_throttle_new();
    uint64_t before;
    for (int i = 0; i < 2 * LOG_THROTTLE_MAX; i++) {
        char address[32];
        snprintf(address, sizeof address, "a%d", i / 2);
        (void)log_throttle_allow(h, address, "garbage", 0, &before);
    }
    assert_true(log_throttle_allow(h, "b", "garbage", 2 * KITH_HOUR, &before));
    assert_true(log_throttle_allow(h, "c", "garbage", 2 * KITH_HOUR, &before));
    log_throttle_free(h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(repeated_message_is_logged_hourly_with_a_count),
        cmocka_unit_test(each_reason_and_address_is_throttled_separately),
        cmocka_unit_test(a_flood_of_addresses_shares_one_entry),
        cmocka_unit_test(entries_with_suppressed_lines_are_evicted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
