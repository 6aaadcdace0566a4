#include "client/connection/wait.h"
#include "staged.h"
#include "test.h"

static int wait_for_web(struct staged *s, struct wait w, kith_time timeout_us)
{
    struct bytes name = bytes_str("web");

    w.names = &name;
    w.names_n = 1;
    stage_start(&s->stage);
    return wait_for_services(&s->conn, &w, clock_now_us() + timeout_us);
}

static void wait_polls_until_the_rollout_has_settled(void **state)
{
    struct staged *s = *state;

    stage_say(&s->stage, WIRE_GET_ROLLOUT, WIRE_ROLLOUT, &(struct rollout){.desired = 2});
    stage_say(&s->stage, WIRE_GET_ROLLOUT, WIRE_ROLLOUT, &(struct rollout){.settled = true});
    assert_int_equal(wait_for_web(s, (struct wait){0}, KITH_MIN), KITH_DONE);
    assert_int_equal(staged_count(s, WIRE_GET_ROLLOUT), 2);
}

static void a_rollback_fails_a_new_version(void **state)
{
    struct staged *s = *state;

    stage_say(&s->stage, WIRE_GET_ROLLOUT, WIRE_ROLLOUT,
              &(struct rollout){.settled = true, .rollback_reason = bytes_str("it exited")});
    assert_int_equal(wait_for_web(s, (struct wait){.fail_on_rollback = true}, KITH_MIN),
                     KITH_FAILED);
}

static void a_removed_service_may_become_invisible(void **state)
{
    struct staged *s = *state;

    staged_refuse(s, WIRE_GET_ROLLOUT, FAIL_CODE_NOT_ALLOWED);
    assert_int_equal(wait_for_web(s, (struct wait){.until_removed = true}, KITH_MIN), KITH_DONE);
}

static void the_deadline_ends_the_wait(void **state)
{
    struct staged *s = *state;

    stage_say(&s->stage, WIRE_GET_ROLLOUT, WIRE_ROLLOUT, &(struct rollout){.desired = 2});
    assert_int_equal(wait_for_web(s, (struct wait){0}, 0), KITH_FAILED);
    assert_int_equal(staged_count(s, WIRE_GET_ROLLOUT), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(wait_polls_until_the_rollout_has_settled),
        STAGED_TEST(a_rollback_fails_a_new_version),
        STAGED_TEST(a_removed_service_may_become_invisible),
        STAGED_TEST(the_deadline_ends_the_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
