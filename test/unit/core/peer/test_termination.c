/* The three ways a peer's run ends, and what each waits for. */
#include "core/peer/termination.h"

#include "test.h"

static void stop_request_exits_immediately(void **state)
{
    struct termination e = {0};
    (void)state;
    assert_int_equal(termination_advance(&e, 5, true), TERMINATION_NONE);
    assert_true(termination_deadline(&e) == KITH_NEVER);
    termination_stop(&e);
    assert_int_equal(termination_advance(&e, 5, false), TERMINATION_EXIT);
    assert_int_equal(termination_advance(&e, 6, true), TERMINATION_NONE);
    assert_true(termination_deadline(&e) == KITH_NEVER);
    termination_stop(&e);
    assert_int_equal(termination_advance(&e, 7, true), TERMINATION_NONE);
}

static void leaving_waits_for_services_then_says_goodbye(void **state)
{
    struct termination e = {0};
    (void)state;
    termination_leave(&e, 1000);
    assert_int_equal(termination_advance(&e, 2000, false), TERMINATION_NONE);
    assert_int_equal(termination_advance(&e, 3000, true), TERMINATION_GOODBYE);
    assert_int_equal(termination_advance(&e, 3001, true), TERMINATION_NONE);
    assert_true(termination_deadline(&e) == 3000 + TERMINATION_LINGER);
    termination_leave(&e, 4000);
    assert_int_equal(termination_advance(&e, 3000 + TERMINATION_LINGER, true), TERMINATION_EXIT);
    assert_int_equal(termination_advance(&e, KITH_NEVER, true), TERMINATION_NONE);
}

static void restart_is_announced_before_exit(void **state)
{
    struct termination e = {0};
    (void)state;
    termination_pause(&e, 1000, 60 * KITH_SEC);
    assert_int_equal(termination_advance(&e, 1000, false),
                     TERMINATION_GOODBYE); /* what runs here goes on */
    assert_true(e.downtime_us == 60 * KITH_SEC);
    assert_int_equal(termination_advance(&e, 1001, true), TERMINATION_NONE);
    assert_int_equal(termination_advance(&e, 1000 + TERMINATION_LINGER, false), TERMINATION_EXIT);
}

static void second_request_skips_the_wait(void **state)
{
    struct termination e = {0}, leaving = {0};
    (void)state;
    termination_pause(&e, 1000, 60 * KITH_SEC);
    assert_int_equal(termination_advance(&e, 1000, false), TERMINATION_GOODBYE);
    termination_pause(&e, 1001, 60 * KITH_SEC);
    assert_int_equal(termination_advance(&e, 1001, false), TERMINATION_EXIT);
    termination_leave(&leaving, 1000);
    termination_pause(&leaving, 1001, 60 * KITH_SEC);
    assert_int_equal(termination_advance(&leaving, 1001, false), TERMINATION_EXIT);
}

static void leave_stops_waiting_at_its_timeout(void **state)
{
    struct termination e = {0};
    (void)state;
    termination_leave(&e, 0);
    assert_int_equal(termination_advance(&e, TERMINATION_TIMEOUT - 1, false), TERMINATION_NONE);
    assert_int_equal(termination_advance(&e, TERMINATION_TIMEOUT, false), TERMINATION_GOODBYE);
}

static void a_leave_waits_for_a_long_grace_period(void **state)
{
    struct termination e = {0}, pausing = {0};
    (void)state;
    assert_false(termination_awaits_instances(&e));
    termination_pause(&pausing, 0, 60 * KITH_SEC);
    assert_false(termination_awaits_instances(&pausing));
    termination_leave(&e, 0);
    assert_true(termination_awaits_instances(&e));
    termination_extend(&e, 10 * KITH_SEC);
    assert_true(termination_deadline(&e) == TERMINATION_TIMEOUT);
    termination_extend(&e, KITH_HOUR);
    assert_int_equal(termination_advance(&e, KITH_HOUR, false), TERMINATION_NONE);
    assert_int_equal(termination_advance(&e, KITH_HOUR + TERMINATION_AFTER_KILL, false),
                     TERMINATION_GOODBYE);
    assert_false(termination_awaits_instances(&e));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stop_request_exits_immediately),
        cmocka_unit_test(leaving_waits_for_services_then_says_goodbye),
        cmocka_unit_test(restart_is_announced_before_exit),
        cmocka_unit_test(second_request_skips_the_wait),
        cmocka_unit_test(leave_stops_waiting_at_its_timeout),
        cmocka_unit_test(a_leave_waits_for_a_long_grace_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
