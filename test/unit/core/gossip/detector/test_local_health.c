#include "core/gossip/detector/local_health.h"

#include "test.h"

static void late_wakeup_counts_as_one_pause(void **unused)
{
    (void)unused;
    struct local_health s = {0};
    assert_false(local_health_check_pause(&s, 10 * KITH_SEC, 10 * KITH_SEC));
    assert_false(local_health_check_pause(&s, 10 * KITH_SEC, KITH_NEVER));
    assert_false(local_health_check_pause(&s, 10 * KITH_SEC, 10 * KITH_SEC - 100 * KITH_MS));
    assert_false(local_health_in_grace(&s, 10 * KITH_SEC));

    assert_true(local_health_check_pause(&s, 40 * KITH_SEC, 11 * KITH_SEC));
    assert_false(local_health_check_pause(&s, 40 * KITH_SEC,
                                          11 * KITH_SEC)); /* the next frame of its backlog */
    assert_true(local_health_in_grace(&s, 40 * KITH_SEC));
    assert_false(local_health_in_grace(&s, 40 * KITH_SEC + LOCAL_HEALTH_GRACE));
}

static void missing_most_probes_lowers_local_health_up_to_a_limit(void **unused)
{
    (void)unused;
    struct local_health s = {0};
    for (int i = 0; i < 10; i++)
        local_health_on_round(&s, 10, 9);
    assert_int_equal(local_health_scale_timeout(&s, KITH_SEC),
                     (1 + LOCAL_HEALTH_SCORE_MAX) * KITH_SEC);
    local_health_on_round(&s, 10, 5);
    assert_int_equal(s.score, LOCAL_HEALTH_SCORE_MAX - 1);
    for (int i = 0; i < 10; i++)
        local_health_on_round(&s, 10, 0);
    assert_int_equal(local_health_scale_timeout(&s, KITH_SEC), KITH_SEC);
    local_health_on_round(&s, 2, 2); /* of two, both may well be dead */
    assert_int_equal(s.score, 0);
}

static void only_a_lasting_lag_extends_timeouts_and_it_fades(void **unused)
{
    (void)unused;
    struct local_health s = {0};
    for (int i = 0; i < 10; i++)
        local_health_record_delay(&s, LOCAL_HEALTH_LAG_MIN - 1);
    assert_int_equal(local_health_lag(&s), 0);
    local_health_record_delay(&s, KITH_MIN); /* a pause */
    assert_int_equal(local_health_lag(&s), 0);

    local_health_record_delay(&s, KITH_MIN);
    assert_int_equal(local_health_extra_timeout(local_health_lag(&s)),
                     LOCAL_HEALTH_LAG_FACTOR * LOCAL_HEALTH_PAUSE);
    for (int i = 0; i < 30; i++)
        local_health_record_delay(&s, 0);
    assert_int_equal(local_health_lag(&s), 0);
}

static void a_long_run_queue_is_a_lag_up_to_a_limit(void **unused)
{
    (void)unused;
    struct local_health s = {0};
    local_health_on_run_queue(&s, 9);
    assert_int_equal(local_health_lag(&s), 0);
    assert_int_equal(local_health_probe_gap(&s), 0);
    local_health_on_run_queue(&s, 125);
    local_health_on_run_queue(&s, 0);
    assert_int_equal(local_health_extra_timeout(local_health_lag(&s)), 6 * KITH_SEC);
    assert_int_equal(local_health_probe_gap(&s), KITH_SEC);

    local_health_on_run_queue(&s, UINT16_MAX);
    assert_int_equal(local_health_probe_gap(&s), 4 * KITH_SEC);
    assert_int_equal(local_health_extra_timeout(UINT16_MAX * KITH_MS), 24 * KITH_SEC);
    for (int i = 0; i < 35; i++)
        local_health_record_delay(&s, 0);
    assert_int_equal(local_health_lag(&s), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_wakeup_counts_as_one_pause),
        cmocka_unit_test(missing_most_probes_lowers_local_health_up_to_a_limit),
        cmocka_unit_test(only_a_lasting_lag_extends_timeouts_and_it_fades),
        cmocka_unit_test(a_long_run_queue_is_a_lag_up_to_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
