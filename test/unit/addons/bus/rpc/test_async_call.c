/* When a rule's call is sent again, and when it is given up. */
#include "addons/bus/rpc/async_call.h"

#include "test.h"

#include <string.h>

#define S(n) ((kith_time)(1000 + (n)) * KITH_SEC)

static const struct call_traits plain = {.gives_signs = true},
                                idempotent = {.may_repeat = true, .gives_signs = true},
                                foreign = {0}, foreign_idempotent = {.may_repeat = true};

static struct call_errand sent(void)
{
    struct call_errand e = {0};
    struct call_plan first = call_errand_plan(&e, plain, 0);

    assert_true(first.at_us == 0 && !first.failure);
    call_errand_sent(&e, S(0));
    return e;
}

static void is_sent_at(struct call_errand *e, struct call_traits traits, kith_time at_us)
{
    struct call_plan plan = call_errand_plan(e, traits, 0);

    assert_null(plan.failure);
    assert_int_equal(plan.at_us, at_us);
    call_errand_sent(e, at_us);
}

static void fails_at(const struct call_errand *e, struct call_traits traits, kith_time at_us,
                     const char *why)
{
    struct call_plan plan = call_errand_plan(e, traits, 0);

    assert_non_null(plan.failure);
    assert_non_null(strstr(plan.failure, why));
    assert_int_equal(plan.at_us, at_us);
}

static void what_may_be_repeated_is_sent_again_while_nobody_takes_it_up(void **state)
{
    (void)state;
    struct call_errand e = sent();

    is_sent_at(&e, idempotent, S(3));
    is_sent_at(&e, idempotent, S(9));
    is_sent_at(&e, idempotent, S(19));
    is_sent_at(&e, idempotent, S(29));
    fails_at(&e, idempotent, S(39), "has accepted it");
}

static void a_call_that_ends_its_workers_is_given_up(void **state)
{
    (void)state;
    struct call_errand e = sent();

    for (int i = 0; i < 4; i++) {
        call_errand_heard(&e, /* waits= */ true, S(4 * i + 1));
        is_sent_at(&e, idempotent, S(4 * i + 4));
    }
    call_errand_heard(&e, /* waits= */ true, S(17));
    fails_at(&e, idempotent, S(27), "is gone");
}

static void a_plain_call_is_never_sent_twice(void **state)
{
    (void)state;
    struct call_errand e = sent();

    fails_at(&e, plain, S(10), "has accepted it");
    fails_at(&e, foreign, S(30), "before the timeout");
    call_errand_heard(&e, /* waits= */ false, S(5));
    fails_at(&e, plain, S(15), "may have completed");
    fails_at(&e, foreign, S(15), "may have completed");
}

static void its_time_does_not_run_while_it_waits_for_its_turn(void **state)
{
    (void)state;
    struct call_errand e = sent();

    for (int s = 0; s <= 230; s++) {
        assert_true(call_errand_plan(&e, idempotent, 0).at_us > S(s));
        call_errand_heard(&e, /* waits= */ s <= 200, S(s));
    }
    fails_at(&e, idempotent, S(232), "before the timeout");
}

static void who_gives_no_signs_is_waited_for_while_it_answers_others(void **state)
{
    (void)state;
    struct call_errand e = sent();

    assert_int_equal(call_errand_plan(&e, foreign, S(25)).at_us, S(55));
    assert_int_equal(call_errand_plan(&e, plain, S(5)).at_us, S(10));
    is_sent_at(&e, foreign_idempotent, S(30));
    fails_at(&e, foreign_idempotent, S(60), "before the timeout");
}

/* Says when it is given up, or that it is not within a minute. */
static kith_time is_turned_away(void (*how)(struct call_errand *, kith_time))
{
    struct call_errand e = sent();
    struct call_plan plan = {.at_us = S(0)};

    while (!plan.failure && plan.at_us < S(60)) {
        how(&e, plan.at_us);
        plan = call_errand_plan(&e, plain, 0);
        call_errand_sent(&e, plan.at_us);
    }
    assert_true(!plan.failure || strstr(plan.failure, "was not run"));
    return plan.failure ? plan.at_us : KITH_NEVER;
}

static void what_was_not_run_comes_again(void **state)
{
    (void)state;
    assert_in_range(is_turned_away(call_errand_unheard), S(10), S(11));
    assert_true(is_turned_away(call_errand_returned) == KITH_NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_may_be_repeated_is_sent_again_while_nobody_takes_it_up),
        cmocka_unit_test(a_call_that_ends_its_workers_is_given_up),
        cmocka_unit_test(a_plain_call_is_never_sent_twice),
        cmocka_unit_test(its_time_does_not_run_while_it_waits_for_its_turn),
        cmocka_unit_test(who_gives_no_signs_is_waited_for_while_it_answers_others),
        cmocka_unit_test(what_was_not_run_comes_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
