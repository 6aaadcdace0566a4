#include "core/control/host/backoff.h"

#include "test.h"

static const uint32_t waits[] = {2000, 4000, 8000};
static const struct restart_policy policy = {
    .backoff_ms = waits, .backoff_ms_n = 3, .max = 4, .window_ms = 600000};

static void test_delays_follow_the_list_and_the_last_repeats(void **state)
{
    (void)state;
    static const int64_t expected[] = {2000, 4000, 8000, 8000};
    struct restart_history r = {0};
    kith_time wait_us;

    for (unsigned k = 0; k < 4; k++) {
        assert_true(restart_on_exit(&r, &policy, false, k * KITH_SEC, &wait_us));
        assert_int_equal(wait_us, expected[k] * KITH_MS);
    }
    assert_false(restart_on_exit(&r, &policy, false, 5 * KITH_SEC, &wait_us));
}

static void test_running_for_the_whole_window_resets_the_backoff(void **state)
{
    (void)state;
    struct restart_history r = {0};
    kith_time wait_us;

    for (unsigned k = 0; k < 4; k++)
        assert_true(restart_on_exit(&r, &policy, false, 0, &wait_us));
    assert_false(restart_on_exit(&r, &policy, false, 1, &wait_us));
    assert_true(restart_on_exit(&r, &policy, false, 600 * KITH_SEC, &wait_us));
    assert_int_equal(wait_us, 2 * KITH_SEC);
    restart_reset_history(&r);
    assert_int_equal(r.count, 0);
}

static void test_healthy_start_resets_the_delays(void **state)
{
    (void)state;
    struct restart_history r = {0};
    kith_time wait_us;

    assert_true(restart_on_exit(&r, &policy, false, 0, &wait_us));
    assert_true(restart_on_exit(&r, &policy, false, 1, &wait_us));
    assert_int_equal(wait_us, 4 * KITH_SEC);
    assert_true(restart_on_exit(&r, &policy, true, 2, &wait_us));
    assert_int_equal(wait_us, 2 * KITH_SEC);
    assert_true(restart_on_exit(&r, &policy, false, 3, &wait_us));
    assert_int_equal(wait_us, 4 * KITH_SEC);
    assert_false(restart_on_exit(&r, &policy, true, 4, &wait_us)); /* too often within the window */
}

static void test_restarts_continue_forever_without_a_limit(void **state)
{
    (void)state;
    static const struct restart_policy endless = {0};
    struct restart_history r = {0};
    kith_time wait_us;

    for (unsigned k = 0; k < 3 * RESTART_HISTORY_MAX; k++) {
        assert_true(restart_on_exit(&r, &endless, false, k, &wait_us));
        assert_int_equal(wait_us, RESTART_DEFAULT_DELAY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_delays_follow_the_list_and_the_last_repeats),
        cmocka_unit_test(test_running_for_the_whole_window_resets_the_backoff),
        cmocka_unit_test(test_healthy_start_resets_the_delays),
        cmocka_unit_test(test_restarts_continue_forever_without_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
