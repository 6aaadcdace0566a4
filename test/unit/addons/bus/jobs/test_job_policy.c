/* What becomes of a job after an attempt. */
#include "addons/bus/jobs/job_policy.h"

#include "test.h"

static const uint32_t backoff_ms[] = {100, 2000};
static const struct handler_spec queue = {.tries = 4, .backoff_ms = backoff_ms, .backoff_ms_n = 2};

static void expect_verdict(struct job_attempt a, enum job_action action, uint32_t delay_ms)
{
    struct job_verdict v = job_policy_decide(&queue, &a);

    assert_int_equal(v.action, action);
    assert_int_equal(v.delay_ms, delay_ms);
}

static void the_status_decides(void **state)
{
    (void)state;
    expect_verdict((struct job_attempt){.status = 204, .interrupted = true}, JOB_FINISH, 0);
    expect_verdict((struct job_attempt){.status = 422}, JOB_DEAD_LETTER, 0);
    expect_verdict((struct job_attempt){.status = 302}, JOB_RETRY, 100);
    expect_verdict((struct job_attempt){.status = 408}, JOB_RETRY, 100);
    expect_verdict((struct job_attempt){.status = 429}, JOB_RETRY, 100);
    expect_verdict((struct job_attempt){.outcome = JOB_INVALID_OUTPUT}, JOB_DEAD_LETTER, 0);
}

static void failures_back_off_until_no_try_is_left(void **state)
{
    (void)state;
    const struct handler_spec plain = {.tries = 100};
    struct job_attempt late = {.outcome = JOB_NO_RESPONSE, .failures = 98};

    expect_verdict((struct job_attempt){.status = 500, .failures = 1}, JOB_RETRY, 2000);
    expect_verdict((struct job_attempt){.status = 500, .failures = 2}, JOB_RETRY, 2000);
    expect_verdict((struct job_attempt){.status = 500, .failures = 3}, JOB_DEAD_LETTER, 0);
    expect_verdict(late, JOB_DEAD_LETTER, 0); /* a rollback has lowered the tries */
    assert_int_equal(job_policy_decide(&plain, &late).delay_ms, 64000);
}

static void an_interruption_uses_no_try(void **state)
{
    (void)state;
    struct job_attempt last = {.outcome = JOB_NO_RESPONSE, .failures = 3, .interrupted = true};

    expect_verdict(last, JOB_RETURN, 0);
    last.deliveries = 50; /* it crashes its instances */
    expect_verdict(last, JOB_DEAD_LETTER, 0);
    expect_verdict((struct job_attempt){.status = 503, .failures = 3, .interrupted = true},
                   JOB_RETURN, 0);
    expect_verdict((struct job_attempt){.outcome = JOB_NOT_SENT, .failures = 3}, JOB_RETURN, 1000);
}

static void input_of_another_release_waits_for_it(void **state)
{
    (void)state;
    expect_verdict((struct job_attempt){.outcome = JOB_INVALID_INPUT, .may_suit_another = true},
                   JOB_RETURN, 1000);
    expect_verdict((struct job_attempt){.outcome = JOB_INVALID_INPUT}, JOB_DEAD_LETTER, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_status_decides),
        cmocka_unit_test(failures_back_off_until_no_try_is_left),
        cmocka_unit_test(an_interruption_uses_no_try),
        cmocka_unit_test(input_of_another_release_waits_for_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
