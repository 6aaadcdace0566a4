#include "../connection/staged.h"
#include "client/deploy/deploy_wait.h"
#include "core/wire/gen/release.h"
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
        &s->conn,
        &(struct deploy_watch){bytes_str("shop"), {{0}}, &web, 1, count_output, shown, NULL, NULL});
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

static void a_rollback_fails_a_deploy_without_a_release(void **state)
{
    int shown = 0;

    respond(*state, (struct stack_service){.settled = true,
                                           .phase = PROGRESS_PHASE_COMPLETE,
                                           .blocker = BLOCKER_ROLLED_BACK});
    assert_null(follow(*state, &shown));
    assert_int_equal(shown, 1);
}

/* ---- releases ---- */

static void say_settled(struct stage *stage)
{
    struct stack_service web = {
        .service = bytes_str("shop-web"), .settled = true, .phase = PROGRESS_PHASE_COMPLETE};
    struct stack_info stack = {
        .name = bytes_str("shop"), .services = &web, .services_n = 1, .release = 1};

    stage_say(stage, WIRE_GET_STACKS, WIRE_STACK_LIST, &(struct stack_list){&stack, 1});
    stage_say(stage, WIRE_GET_COMMANDS, WIRE_FAILED,
              &(struct failed){.code = FAIL_CODE_NOT_ALLOWED});
}

struct release {
    enum release_stage stage;
    uint8_t web, worker; /* versions; the live release has 1 */
    uint32_t count;      /* of the worker, if the release changes it */
    bool is_later, is_superseded;
};

static void say_release(struct stage *stage, struct release r)
{
    struct release_service_info services[] = {{.service = bytes_str("shop-web"),
                                               .name = bytes_str("web"),
                                               .version = {{r.web}},
                                               .changed = r.web > 1},
                                              {.service = bytes_str("shop-worker"),
                                               .name = bytes_str("worker"),
                                               .version = {{r.worker}},
                                               .changed = r.worker > 1,
                                               .count = r.count}};
    struct release_info info = {.name = bytes_str(r.is_later ? "3" : "2"),
                                .id = {{r.is_later}},
                                .stage = r.stage,
                                .superseded_by = bytes_str(r.is_superseded ? "3" : ""),
                                .fallback = 1,
                                .services = services,
                                .services_n = 2,
                                .changes = &(struct release_change){.service = bytes_str("worker")},
                                .changes_n = r.count != 0};

    stage_say(stage, WIRE_GET_RELEASES, WIRE_RELEASE_LIST, &(struct release_list){&info, 1});
}

/* The later release is in progress at first. Returns whether the deploy has succeeded. */
static bool follow_takeover(struct staged *s, struct release own, struct release later)
{
    struct release rolling = later;
    int shown = 0;

    own.is_superseded = later.is_later = rolling.is_later = true;
    rolling.stage = RELEASE_STAGE_ROLLING;
    say_settled(&s->stage);
    say_release(&s->stage, own);
    say_release(&s->stage, rolling);
    say_release(&s->stage, own);
    say_release(&s->stage, later);
    return follow(s, &shown) != NULL;
}

static void a_deploy_succeeds_if_some_of_its_updates_go_live(void **state)
{
    assert_true(follow_takeover(*state, (struct release){.web = 2, .worker = 2},
                                (struct release){RELEASE_STAGE_LIVE, .web = 2, .worker = 3}));
}

static void a_deploy_fails_with_the_release_that_has_some_of_its_updates(void **state)
{
    assert_false(follow_takeover(*state, (struct release){.web = 2, .worker = 2},
                                 (struct release){RELEASE_STAGE_FAILED, .web = 2, .worker = 3}));
    assert_int_equal(staged_count(*state, WIRE_GET_RELEASES), 4);
}

static void a_version_is_taken_over_with_any_count(void **state)
{
    assert_true(
        follow_takeover(*state, (struct release){.web = 1, .worker = 2},
                        (struct release){RELEASE_STAGE_LIVE, .web = 1, .worker = 2, .count = 5}));
}

static void a_count_is_an_update_too(void **state)
{
    assert_true(
        follow_takeover(*state, (struct release){.web = 2, .worker = 1, .count = 5},
                        (struct release){RELEASE_STAGE_LIVE, .web = 3, .worker = 1, .count = 5}));
}

static void a_deploy_fails_at_once_if_all_its_updates_are_replaced(void **state)
{
    assert_false(follow_takeover(*state, (struct release){.web = 2, .worker = 1},
                                 (struct release){RELEASE_STAGE_LIVE, .web = 3, .worker = 1}));
    assert_int_equal(staged_count(*state, WIRE_GET_RELEASES), 2);
}

static void a_failing_release_can_still_be_taken_over(void **state)
{
    struct staged *s = *state;
    struct release own = {RELEASE_STAGE_FAILING, .web = 2, .worker = 2};

    say_release(&s->stage, own);
    assert_true(
        follow_takeover(s, own, (struct release){RELEASE_STAGE_LIVE, .web = 2, .worker = 3}));
}

/* ---- a lost host ---- */

/* The other host does not know the release at first, and shows the previous one as settled. */
static void a_silent_host_is_left_for_one_that_knows_the_release(void **state)
{
    struct staged *s = *state;
    struct stage silent;
    int shown = 0;

    stage_init(&silent);
    say_settled(&silent);
    say_release(&silent, (struct release){RELEASE_STAGE_ROLLING, .web = 2});
    stage_ignore(&silent, WIRE_GET_STACKS);
    stage_start(&silent);
    say_settled(&s->stage);
    staged_refuse(s, WIRE_GET_RELEASES, FAIL_CODE_NOT_FOUND);
    say_release(&s->stage, (struct release){RELEASE_STAGE_LIVE, .web = 2});
    s->context = (struct kith_context){.name = "prod",
                                       .directory = s->stage.dir,
                                       .hosts = {silent.socket, s->stage.socket},
                                       .hosts_n = 2};
    s->conn.options = (struct connection_options){
        .directory = s->stage.dir, .has_timeout = true, .timeout_ms = 20000};
    const struct stack_info *stack = follow(s, &shown);

    stage_stop(&silent);
    stage_deinit(&silent);
    assert_non_null(stack);
    assert_int_equal(staged_count(s, WIRE_GET_RELEASES), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(the_client_does_not_judge_exits),
        STAGED_TEST(the_failure_of_an_older_host_counts),
        STAGED_TEST(a_crash_loop_fails_and_shows_the_output),
        STAGED_TEST(a_rollback_fails_a_deploy_without_a_release),
        STAGED_TEST(a_deploy_succeeds_if_some_of_its_updates_go_live),
        STAGED_TEST(a_deploy_fails_with_the_release_that_has_some_of_its_updates),
        STAGED_TEST(a_version_is_taken_over_with_any_count),
        STAGED_TEST(a_count_is_an_update_too),
        STAGED_TEST(a_deploy_fails_at_once_if_all_its_updates_are_replaced),
        STAGED_TEST(a_failing_release_can_still_be_taken_over),
        STAGED_TEST(a_silent_host_is_left_for_one_that_knows_the_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
