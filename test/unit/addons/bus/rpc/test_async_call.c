/* When a rule's call is sent again, and when it is given up. */
#include "addons/bus/rpc/async_call.h"

#include "test.h"

#include <string.h>

#define S(n) ((kith_time)(1000 + (n)) * KITH_SEC)

static const struct call_traits plain = {.has_heartbeats = true},
                                idempotent = {.may_repeat = true, .has_heartbeats = true},
                                foreign = {0}, foreign_idempotent = {.may_repeat = true};

static struct async_call sent(void)
{
    struct async_call e = {0};
    struct call_plan first = async_call_plan(&e, plain, 0);

    assert_true(first.at_us == 0 && !first.failure);
    async_call_on_sent(&e, S(0));
    return e;
}

static void is_sent_at(struct async_call *e, struct call_traits traits, kith_time at_us)
{
    struct call_plan plan = async_call_plan(e, traits, 0);

    assert_null(plan.failure);
    assert_int_equal(plan.at_us, at_us);
    async_call_on_sent(e, at_us);
}

static void fails_at(const struct async_call *e, struct call_traits traits, kith_time at_us,
                     const char *why)
{
    struct call_plan plan = async_call_plan(e, traits, 0);

    assert_non_null(plan.failure);
    assert_non_null(strstr(plan.failure, why));
    assert_int_equal(plan.at_us, at_us);
}

static void idempotent_call_is_resent_until_a_worker_accepts_it(void **state)
{
    (void)state;
    struct async_call e = sent();

    is_sent_at(&e, idempotent, S(3));
    is_sent_at(&e, idempotent, S(9));
    is_sent_at(&e, idempotent, S(19));
    is_sent_at(&e, idempotent, S(29));
    fails_at(&e, idempotent, S(39), "has accepted it");
}

static void call_that_kills_its_workers_is_abandoned(void **state)
{
    (void)state;
    struct async_call e = sent();

    for (int i = 0; i < 4; i++) {
        async_call_on_heartbeat(&e, /* queued= */ true, S(4 * i + 1));
        is_sent_at(&e, idempotent, S(4 * i + 4));
    }
    async_call_on_heartbeat(&e, /* queued= */ true, S(17));
    fails_at(&e, idempotent, S(27), "is gone");
}

static void a_plain_call_is_never_sent_twice(void **state)
{
    (void)state;
    struct async_call e = sent();

    fails_at(&e, plain, S(10), "has accepted it");
    fails_at(&e, foreign, S(30), "before the timeout");
    async_call_on_heartbeat(&e, /* queued= */ false, S(5));
    fails_at(&e, plain, S(15), "may have completed");
    fails_at(&e, foreign, S(15), "may have completed");
}

static void timeout_does_not_run_while_the_call_is_queued(void **state)
{
    (void)state;
    struct async_call e = sent();

    for (int s = 0; s <= 230; s++) {
        assert_true(async_call_plan(&e, idempotent, 0).at_us > S(s));
        async_call_on_heartbeat(&e, /* queued= */ s <= 200, S(s));
    }
    fails_at(&e, idempotent, S(232), "before the timeout");
}

static void timeout_extends_while_the_worker_answers_other_calls(void **state)
{
    (void)state;
    struct async_call e = sent();

    assert_int_equal(async_call_plan(&e, foreign, S(25)).at_us, S(55));
    assert_int_equal(async_call_plan(&e, plain, S(5)).at_us, S(10));
    is_sent_at(&e, foreign_idempotent, S(30));
    fails_at(&e, foreign_idempotent, S(60), "before the timeout");
}

/* Says when it is given up, or that it is not within a minute. */
static kith_time is_turned_away(void (*how)(struct async_call *, kith_time))
{
    struct async_call e = sent();
    struct call_plan plan = {.at_us = S(0)};

    while (!plan.failure && plan.at_us < S(60)) {
        how(&e, plan.at_us);
        plan = async_call_plan(&e, plain, 0);
        async_call_on_sent(&e, plan.at_us);
    }
    assert_true(!plan.failure || strstr(plan.failure, "was not run"));
    return plan.failure ? plan.at_us : KITH_NEVER;
}

static void unexecuted_call_is_retried(void **state)
{
    (void)state;
    assert_in_range(is_turned_away(async_call_on_no_responders), S(10), S(11));
    assert_true(is_turned_away(async_call_on_returned) == KITH_NEVER);
}

static void a_lost_attempt_is_repeated_four_times_at_most(void **state)
{
    (void)state;
    struct call_traits traits = {.may_repeat = true, .has_heartbeats = true};
    struct async_call call = {.timeout_us = KITH_SEC};

    for (int attempt = 1; attempt <= 5; attempt++) {
        async_call_on_sent(&call, KITH_SEC);
        assert_int_equal(async_call_plan(&call, traits, 0).at_us, 2 * KITH_SEC);
        assert_int_equal(async_call_on_lost(&call, traits.may_repeat, KITH_SEC), attempt < 5);
    }
    assert_false(async_call_on_lost(&(struct async_call){0}, /* may_repeat= */ false, KITH_SEC));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_attempt_is_repeated_four_times_at_most),
        cmocka_unit_test(idempotent_call_is_resent_until_a_worker_accepts_it),
        cmocka_unit_test(call_that_kills_its_workers_is_abandoned),
        cmocka_unit_test(a_plain_call_is_never_sent_twice),
        cmocka_unit_test(timeout_does_not_run_while_the_call_is_queued),
        cmocka_unit_test(timeout_extends_while_the_worker_answers_other_calls),
        cmocka_unit_test(unexecuted_call_is_retried),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
