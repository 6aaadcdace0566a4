#include "core/control/host/health.h"

#include "test.h"

static const struct check_spec check = {.kind = CHECK_KIND_HTTP,
                                        .interval_ms = 1000,
                                        .timeout_ms = 500,
                                        .failure_threshold = 3,
                                        .success_threshold = 2};

static bool answer(struct health_tracker *h, bool ok, bool starting, kith_time *now_us)
{
    uint64_t number;

    *now_us = health_deadline(h);
    number = health_start_check(h, &check, *now_us);
    assert_int_not_equal(number, 0);
    return health_apply_result(h, &check, number, ok, starting, *now_us);
}

static void test_while_starting_checks_run_quickly(void **state)
{
    (void)state;
    struct health_tracker h = {0};
    kith_time now_us;

    assert_true(health_deadline(&h) == KITH_NEVER);
    health_begin(&h, 100);
    assert_false(answer(&h, false, true, &now_us));
    assert_true(now_us == 100);
    assert_false(answer(&h, true, true, &now_us));
    assert_true(now_us == 100 + HEALTH_START_INTERVAL);
    assert_true(answer(&h, true, true, &now_us));
    assert_true(h.healthy && now_us == 100 + 2 * HEALTH_START_INTERVAL);
    assert_true(health_deadline(&h) == now_us + KITH_SEC);
}

static void test_three_failures_make_it_unhealthy_and_two_passes_healthy(void **state)
{
    (void)state;
    struct health_tracker h = {0};
    kith_time now_us;

    health_begin(&h, 0);
    h.healthy = true;
    assert_false(answer(&h, false, false, &now_us));
    assert_false(answer(&h, false, false, &now_us));
    assert_false(answer(&h, true, false, &now_us)); /* only consecutive results count */
    assert_false(answer(&h, false, false, &now_us));
    assert_false(answer(&h, false, false, &now_us));
    assert_true(answer(&h, false, false, &now_us));
    assert_false(h.healthy);
    assert_false(answer(&h, true, false, &now_us));
    assert_true(answer(&h, true, false, &now_us));
    assert_true(h.healthy);
}

static void test_the_next_check_can_be_brought_forward(void **state)
{
    (void)state;
    struct health_tracker h = {0};

    health_expedite(&h, 50);
    assert_true(health_deadline(&h) == KITH_NEVER); /* no process */
    health_begin(&h, 100);
    assert_int_equal(health_start_check(&h, &check, 100), 1);
    health_expedite(&h, 200); /* one is under way */
    assert_int_equal(health_start_check(&h, &check, 200), 0);
    health_apply_result(&h, &check, 1, true, false, 300);
    assert_int_equal(health_start_check(&h, &check, 400), 0);
    health_expedite(&h, 400);
    assert_int_equal(health_start_check(&h, &check, 400), 2);
    health_apply_result(&h, &check, 2, true, false, 500);
    assert_true(health_deadline(&h) == 500 + KITH_SEC);
    health_expedite(&h, 500 + KITH_MIN); /* it is due already */
    assert_true(health_deadline(&h) == 500 + KITH_SEC);
}

static void test_stale_result_is_ignored_and_a_lost_check_is_retried(void **state)
{
    (void)state;
    struct health_tracker h = {0};
    uint64_t number;

    health_begin(&h, 0);
    number = health_start_check(&h, &check, 0);
    assert_int_equal(health_start_check(&h, &check, 1), 0); /* one at a time */
    assert_false(health_apply_result(&h, &check, number + 1, true, true, 2));
    assert_true(h.in_flight);
    kith_time lost_us = health_deadline(&h);

    assert_int_equal(health_start_check(&h, &check, lost_us), number + 1);
    health_end(&h);
    assert_false(health_apply_result(&h, &check, number + 1, true, true, lost_us));
}

static void test_omitted_settings_get_defaults(void **state)
{
    (void)state;
    static const struct check_spec bare = {.kind = CHECK_KIND_TCP};
    struct health_tracker h = {0};
    uint64_t number;

    assert_int_equal(health_timeout_ms(&bare), HEALTH_TIMEOUT / KITH_MS);
    health_begin(&h, 0);
    number = health_start_check(&h, &bare, 0);
    assert_true(health_apply_result(&h, &bare, number, true, false, 0));
    assert_true(health_deadline(&h) == HEALTH_INTERVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_while_starting_checks_run_quickly),
        cmocka_unit_test(test_three_failures_make_it_unhealthy_and_two_passes_healthy),
        cmocka_unit_test(test_the_next_check_can_be_brought_forward),
        cmocka_unit_test(test_stale_result_is_ignored_and_a_lost_check_is_retried),
        cmocka_unit_test(test_omitted_settings_get_defaults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
