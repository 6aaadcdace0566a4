/* The three ways a peer's run ends, and what each waits for. */
#include "core/peer/end.h"

#include "test.h"

static void told_to_stop_it_ends_at_once(void **state)
{
    struct end e = {0};
    (void)state;
    assert_int_equal(end_next(&e, 5, true), END_NONE);
    assert_true(end_deadline(&e) == KITH_NEVER);
    end_stop(&e);
    assert_int_equal(end_next(&e, 5, false), END_EXIT);
    assert_int_equal(end_next(&e, 6, true), END_NONE);
    assert_true(end_deadline(&e) == KITH_NEVER);
    end_stop(&e);
    assert_int_equal(end_next(&e, 7, true), END_NONE);
}

static void leaving_waits_for_services_then_says_goodbye(void **state)
{
    struct end e = {0};
    (void)state;
    end_leave(&e, 1000);
    assert_int_equal(end_next(&e, 2000, false), END_NONE);
    assert_int_equal(end_next(&e, 3000, true), END_GOODBYE);
    assert_int_equal(end_next(&e, 3001, true), END_NONE);
    assert_true(end_deadline(&e) == 3000 + PEER_END_LINGER);
    end_leave(&e, 4000);
    assert_int_equal(end_next(&e, 3000 + PEER_END_LINGER, true), END_EXIT);
    assert_int_equal(end_next(&e, KITH_NEVER, true), END_NONE);
}

static void who_is_to_be_back_says_so_first(void **state)
{
    struct end e = {0};
    (void)state;
    end_pause(&e, 1000, 60 * KITH_SEC);
    assert_int_equal(end_next(&e, 1000, false), END_GOODBYE); /* what runs here goes on */
    assert_true(e.back_us == 60 * KITH_SEC);
    assert_int_equal(end_next(&e, 1001, true), END_NONE);
    assert_int_equal(end_next(&e, 1000 + PEER_END_LINGER, false), END_EXIT);
}

static void told_twice_it_does_not_wait(void **state)
{
    struct end e = {0}, leaving = {0};
    (void)state;
    end_pause(&e, 1000, 60 * KITH_SEC);
    assert_int_equal(end_next(&e, 1000, false), END_GOODBYE);
    end_pause(&e, 1001, 60 * KITH_SEC);
    assert_int_equal(end_next(&e, 1001, false), END_EXIT);
    end_leave(&leaving, 1000);
    end_pause(&leaving, 1001, 60 * KITH_SEC);
    assert_int_equal(end_next(&leaving, 1001, false), END_EXIT);
}

static void patience_ends(void **state)
{
    struct end e = {0};
    (void)state;
    end_leave(&e, 0);
    assert_int_equal(end_next(&e, PEER_END_TIMEOUT - 1, false), END_NONE);
    assert_int_equal(end_next(&e, PEER_END_TIMEOUT, false), END_GOODBYE);
}

static void a_leave_waits_for_a_long_grace_period(void **state)
{
    struct end e = {0}, pausing = {0};
    (void)state;
    assert_false(end_awaits_instances(&e));
    end_pause(&pausing, 0, 60 * KITH_SEC);
    assert_false(end_awaits_instances(&pausing));
    end_leave(&e, 0);
    assert_true(end_awaits_instances(&e));
    end_extend(&e, 10 * KITH_SEC);
    assert_true(end_deadline(&e) == PEER_END_TIMEOUT);
    end_extend(&e, KITH_HOUR);
    assert_int_equal(end_next(&e, KITH_HOUR, false), END_NONE);
    assert_int_equal(end_next(&e, KITH_HOUR + PEER_END_AFTER_KILL, false), END_GOODBYE);
    assert_false(end_awaits_instances(&e));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(told_to_stop_it_ends_at_once),
        cmocka_unit_test(leaving_waits_for_services_then_says_goodbye),
        cmocka_unit_test(who_is_to_be_back_says_so_first),
        cmocka_unit_test(told_twice_it_does_not_wait),
        cmocka_unit_test(patience_ends),
        cmocka_unit_test(a_leave_waits_for_a_long_grace_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
