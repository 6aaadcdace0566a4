#include "../connection/staged.h"
#include "client/deploy/deploy_wait.h"
#include "test.h"

static void respond(struct staged *s, struct stack_service service)
{
    service.name = bytes_str("web");
    service.service = bytes_str("shop-web");
    service.instance = (struct ulid){{1}};
    struct stack_info stack = {.name = bytes_str("shop"), .services = &service, .services_n = 1};

    stage_say(&s->stage, WIRE_GET_STACKS, WIRE_STACK_LIST,
              &(struct stack_list){.stacks = &stack, .stacks_n = 1});
}

static void count_output(void *user, const struct ulid *instance, struct bytes label,
                         int64_t since_ms)
{
    *(int *)user += instance->b[0] == 1 && bytes_equal_str(label, "web") && !since_ms;
}

static const struct stack_info *follow(struct staged *s, int *shown)
{
    struct awaited_service web = {.name = bytes_str("shop-web")};

    stage_start(&s->stage);
    return deploy_wait(
        &s->conn, &(struct deploy_watch){bytes_str("shop"), {{0}}, &web, 1, count_output, shown});
}

static void the_client_does_not_judge_exits(void **state)
{
    int shown = 0;

    respond(*state, (struct stack_service){.exits = 50});
    respond(*state, (struct stack_service){.exits = 99, .phase = PROGRESS_PHASE_PROGRESSING});
    respond(*state, (struct stack_service){.exits = 99, .settled = true});
    const struct stack_info *stack = follow(*state, &shown);

    assert_non_null(stack);
    assert_true(stack->services[0].settled);
    assert_int_equal(shown, 0);
}

static void a_crash_loop_fails_and_shows_the_output(void **state)
{
    int shown = 0;

    respond(*state, (struct stack_service){.exits = 50});
    respond(*state,
            (struct stack_service){.phase = PROGRESS_PHASE_FAILED, .blocker = BLOCKER_CRASH_LOOP});
    assert_null(follow(*state, &shown));
    assert_int_equal(shown, 1);
}

static void the_failure_of_an_older_host_counts(void **state)
{
    int shown = 0;

    respond(*state, (struct stack_service){.settled = true, .failure = bytes_str("rolled back")});
    assert_null(follow(*state, &shown));
    assert_int_equal(shown, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(the_client_does_not_judge_exits),
        STAGED_TEST(the_failure_of_an_older_host_counts),
        STAGED_TEST(a_crash_loop_fails_and_shows_the_output),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
