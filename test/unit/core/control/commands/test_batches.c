/* Commands that wait for each other, for a version or for a deadline. */
#include "core/control/commands/batches.h"

#include "command_helpers.h"

#define AFTER(name) .after = (struct bytes[]){bytes_str(name)}, .after_n = 1

static struct world *with_web(void)
{
    struct world *w = world_new(3);

    (void)apply(w, world_mode("web", 1, "well"));
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    return w;
}

static void ask_batch(struct world *w, unsigned node, const struct batch_step *steps, uint32_t n,
                      enum on_failure on_failure)
{
    ask(w, node, WIRE_SUBMIT_BATCH,
        &(struct submit_batch){.steps = steps, .steps_n = n, .on_failure = on_failure});
}

static struct ulid submit(struct world *w, unsigned node, const struct batch_step *steps,
                          uint32_t n, enum on_failure on_failure)
{
    ask_batch(w, node, steps, n, on_failure);
    return accepted(w, "is accepted");
}

static const struct command_info *ends(struct world *w, struct ulid id, enum command_state state,
                                       const char *saying)
{
    world_until(w, state_of(w, 1, id) >= COMMAND_STATE_DONE, 2 * KITH_MIN);
    world_pass(w, KITH_SEC);
    const struct command_info *info = command(w, 1, id);

    assert_has(command_state_reason(info), saying);
    assert_int_equal(info->state, state);
    assert_null(state_get(w->nodes[1].state, TABLE_ID_BATCH, ulid_bytes(&id)));
    return info;
}

static void a_step_begins_when_those_before_it_are_in_effect(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct service_spec db = world_spec("db", 1, NULL);
    struct batch_step steps[] = {{.name = bytes_str("db"), .specs = &db, .specs_n = 1},
                                 {.change = CHANGE(SCALE, "web", .count = 3), AFTER("db")}};
    struct ulid id = submit(w, 0, steps, 2, ON_FAILURE_UNDO);

    assert_has(command(w, 0, id)->steps[1].why, "waits for db");
    world_until(w, count_of(w, 0, "web") == 3, 10 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "db"), 1);
    const struct command_info *batch = ends(w, id, COMMAND_STATE_DONE, "in effect");
    struct ulid first = batch->steps[0].id;
    const struct command_info *second = command(w, 2, batch->steps[1].id);

    assert_true(ulid_equal(&second->cause, &id));
    assert_int_equal(second->depends_n, 1);
    assert_true(ulid_equal(second->depends, &first));
    assert_true(bytes_equal_str(second->author, "tester"));
    for (unsigned k = 0; k < 3; k++) /* and then nobody looks any more */
        assert_true(w->nodes[k].control->executor.idle);
    world_free(w);
}

/* Twelve counts, of which the tenth is of a service that is not there, and the twelfth comes after that. */
static struct world *tenth_fails(enum on_failure on_failure)
{
    struct world *w = with_web();
    struct change changes[12];
    struct batch_step steps[12];
    struct bytes tenth = bytes_str("tenth");

    for (uint32_t k = 0; k < 12; k++) {
        changes[k] = *CHANGE(SCALE, k == 9 ? "wbe" : "web", .count = k % 3);
        steps[k] = (struct batch_step){.change = &changes[k]};
    }
    steps[9].name = tenth;
    steps[11].after = &tenth;
    steps[11].after_n = 1;
    changes[10].count = 0;
    ask_batch(w, 0, steps, 12, on_failure);
    return w;
}

static void failed_command_triggers_the_batch_failure_policy(void **state)
{
    (void)state;
    struct world *w = tenth_fails(ON_FAILURE_UNDO);

    assert_true(world_refused(w, "nothing was done, since tenth (scale wbe) would be refused"));
    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(count_of(w, 1, "web"), 1);
    world_free(w);

    w = tenth_fails(ON_FAILURE_STOP);
    (void)ends(w, accepted(w, ""), COMMAND_STATE_FAILED, "no service wbe; 9 of 12 were executed");
    assert_int_equal(count_of(w, 1, "web"), 2);
    world_free(w);

    w = tenth_fails(ON_FAILURE_CONTINUE);
    const struct command_info *batch = ends(w, accepted(w, ""), COMMAND_STATE_FAILED, "10 of 12");

    assert_has(batch->steps[11].why, "it depends on tenth");
    assert_int_equal(count_of(w, 1, "web"), 0);
    world_free(w);
}

static void late_failure_undoes_the_other_steps(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct service_spec db = world_spec("db", 1, NULL), sick = world_mode("web", 2, "sick");
    struct batch_step steps[] = {
        {.name = bytes_str("db"), .specs = &db, .specs_n = 1},
        {.name = bytes_str("old"), .change = CHANGE(RM, "old", .cascade = true)},
        {.name = bytes_str("web"), .specs = &sick, .specs_n = 1, AFTER("db")},
        {.change = CHANGE(STOP, "db", .cascade = true), AFTER("web")}};

    sick.rollback_ms = 10000;
    (void)apply(w, world_spec("old", 2, NULL));
    (void)ends(
        w, submit(w, 0, steps, 4, ON_FAILURE_UNDO), COMMAND_STATE_FAILED,
        "web (apply web): the new version did not become healthy: the previous version is running; the whole batch");
    world_until(w, !world_service(w, 2, "db") && world_healthy(w, 2, "old") == 2, 20 * KITH_SEC);
    world_until(w, world_with(w, "web", "well") == 1 && world_running(w, "web") == 1,
                30 * KITH_SEC);
    assert_int_equal(count_of(w, 2, "web"), 1);
    world_free(w);
}

static void only_one_command_with_the_same_expected_version_wins(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct ulid version = version_of(w, "web"), ids[3];
    unsigned done = 0;

    for (unsigned k = 0; k < 3; k++)
        ids[k] = submit(w, k,
                        &(struct batch_step){.change = CHANGE(SCALE, "web", .count = 2 + k),
                                             .check_version = true,
                                             .version = version},
                        1, ON_FAILURE_STOP);
    world_pass(w, 10 * KITH_SEC);
    for (unsigned k = 0; k < 3; k++) {
        bool won = count_of(w, 0, "web") == 2 + k;

        (void)ends(w, ids[k], won ? COMMAND_STATE_DONE : COMMAND_STATE_FAILED,
                   won ? "" : "was expected");
        done += won;
    }
    assert_int_equal(done, 1);
    struct service_spec specs[] = {world_spec("web", 1, NULL), world_spec("new", 1, NULL)};

    ask_batch(w, 0, &(struct batch_step){.specs = specs, .specs_n = 1, .check_version = true}, 1,
              ON_FAILURE_UNDO);
    assert_true(world_refused(w, "and none was expected"));
    (void)ends(w,
               submit(w, 0,
                      &(struct batch_step){.specs = specs + 1, .specs_n = 1, .check_version = true},
                      1, ON_FAILURE_UNDO),
               COMMAND_STATE_DONE, "");
    world_free(w);
}

static void waiting_command_expires_at_its_deadline(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct ulid never = apply(w, world_mode("ill", 1, "sick"));
    struct batch_step step = {.change = CHANGE(SCALE, "web", .count = 3),
                              .depends = &never,
                              .depends_n = 1,
                              .deadline_ms = 5000};

    (void)ends(w, submit(w, 2, &step, 1, ON_FAILURE_UNDO), COMMAND_STATE_EXPIRED,
               "its deadline passed while it waited for the command");
    assert_int_equal(count_of(w, 0, "web"), 1);
    world_free(w);
}

static void cancel_after_first_step(enum on_failure on_failure, const char *outcome, uint32_t count)
{
    struct world *w = with_web();
    struct service_spec ill = world_mode("ill", 1, "sick");
    struct batch_step steps[] = {
        {.name = bytes_str("grow"), .change = CHANGE(SCALE, "web", .count = 2)},
        {.name = bytes_str("ill"), .specs = &ill, .specs_n = 1, AFTER("grow")},
        {.change = CHANGE(SCALE, "web", .count = 3), AFTER("ill")}};
    struct cancel_batch cancel = {submit(w, 0, steps, 3, on_failure)};

    world_until(w, world_running(w, "ill") == 1, 20 * KITH_SEC);
    ask(w, 2, WIRE_CANCEL_BATCH, &cancel);
    assert_has(ends(w, cancel.batch, COMMAND_STATE_FAILED, outcome)->steps[2].why,
               "the batch was cancelled");
    assert_int_equal(count_of(w, 0, "web"), count);
    ask(w, 2, WIRE_CANCEL_BATCH, &cancel);
    assert_true(world_refused(w, "no batch"));
    world_free(w);
}

static void cancellation_triggers_the_batch_failure_policy(void **state)
{
    (void)state;
    cancel_after_first_step(ON_FAILURE_UNDO, "cancelled; the whole batch was undone", 1);
    cancel_after_first_step(ON_FAILURE_STOP, "cancelled; 2 of 3 were executed", 2);
    cancel_after_first_step(ON_FAILURE_CONTINUE, "cancelled; 2 of 3 were executed", 2);
}

static void step_targets_the_original_owner_of_a_name(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct ulid other = apply(w, world_spec("db", 1, NULL));
    struct batch_step step = {
        .change = CHANGE(SCALE, "web", .count = 2), .depends = &other, .depends_n = 1};
    struct ulid id = submit(w, 0, &step, 1, ON_FAILURE_STOP);

    (void)change(w, CHANGE(RENAME, "web", .name = bytes_str("shop")));
    (void)ends(w, id, COMMAND_STATE_DONE, "");
    assert_int_equal(count_of(w, 0, "shop"), 2);
    world_free(w);
}

static void largest_batch_takes_several_decisions(void **state)
{
    (void)state;
    struct world *w = with_web();
    static struct batch_step steps[SUBMIT_BATCH_STEPS_MAX_ITEMS];
    static struct change changes[SUBMIT_BATCH_STEPS_MAX_ITEMS];

    for (uint32_t k = 0; k < SUBMIT_BATCH_STEPS_MAX_ITEMS; k++) {
        changes[k] = *CHANGE(SCALE, "web", .count = k % 4);
        steps[k].change = &changes[k];
    }
    struct ulid id = submit(w, 0, steps, SUBMIT_BATCH_STEPS_MAX_ITEMS, ON_FAILURE_UNDO);

    (void)ends(w, id, COMMAND_STATE_DONE, "");
    assert_int_equal(count_of(w, 2, "web"), 3);
    (void)change(w, CHANGE(UNDO, "", .command = id));
    assert_int_equal(count_of(w, 2, "web"), 1);
    world_free(w);
}

static void invalid_batches_are_rejected(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct service_spec db = world_spec("db", 0, NULL);
    const struct change *scale = CHANGE(SCALE, "web", .count = 2);
    const struct {
        struct batch_step step;
        const char *why;
    } wrong[] = {
        {{.name = bytes_str("me"), .change = scale, AFTER("me")}, "not an earlier command"},
        {{.change = scale, AFTER("")}, "not an earlier command"},
        {{.name = bytes_str("first"), .change = scale}, "another command has this name"},
        {{.name = bytes_str("neither")}, "either an apply or a change"},
        {{.change = CHANGE(STOP_ALL, "", .daemons = true)}, "a batch can contain only"},
        {{.change = CHANGE(DRAIN, "", .node = bytes_str("b")), .check_version = true},
         "a single service"},
        {{.change = scale, .deadline_ms = UINT64_MAX}, "7 days"},
        {{.change = CHANGE(RM, "db", .purge = true)}, "could not be undone"},
    };

    db.data = DATA_KIND_PERSISTENT;
    (void)apply(w, db);
    for (size_t k = 0; k < sizeof(wrong) / sizeof(wrong[0]); k++) {
        struct batch_step steps[] = {{.name = bytes_str("first"), .change = scale}, wrong[k].step};

        ask_batch(w, 0, steps, 2, ON_FAILURE_UNDO);
        assert_true(world_refused(w, wrong[k].why));
    }
    world_isolate(w, 0);
    ask_batch(w, 0, &(struct batch_step){.change = scale}, 1, ON_FAILURE_UNDO);
    assert_true(world_refused(w, "a majority of the voters"));
    assert_int_equal(count_of(w, 0, "web"), 1);
    world_free(w);
}

static void members_of_an_earlier_version_are_waited_for(void **state)
{
    (void)state;
    struct world *w = with_web();

    w->nodes[2].older = FEATURE_LEVEL - FEATURE_BATCHES + 1;
    world_restart(w, 2);
    world_pass(w, KITH_SEC);
    ask_batch(w, 0, &(struct batch_step){.change = CHANGE(SCALE, "web", .count = 2)}, 1,
              ON_FAILURE_UNDO);
    assert_true(world_refused(w, "upgrade them first"));
    assert_refused(w, CHANGE(RENAME, "web", .name = bytes_str("shop")), "upgrade them first");
    world_free(w);
}

static void undo_keeps_concurrent_changes_and_reverts_the_rest(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct service_spec bad = world_mode("bad", 1, "sick");
    struct batch_step steps[] = {{.change = CHANGE(SCALE, "web", .count = 2)},
                                 {.specs = &bad, .specs_n = 1, .deadline_ms = 20000}};
    struct ulid id = submit(w, 0, steps, 2, ON_FAILURE_UNDO);

    world_until(w, world_healthy(w, 0, "web") == 2, 10 * KITH_SEC);
    world_pass(w, 5 * KITH_SEC);
    (void)change(w, CHANGE(SCALE, "web", .count = 3));
    (void)ends(w, id, COMMAND_STATE_FAILED, "was undone, except for what was changed since: web");
    world_until(w, !world_service(w, 1, "bad"), KITH_MIN);
    assert_int_equal(count_of(w, 1, "web"), 3);
    world_free(w);
}

static void undo_reverts_two_changes_to_the_same_service(void **state)
{
    (void)state;
    struct service_spec next = world_mode("web", 1, "next"), bad = world_mode("web", 1, "sick");
    struct service_spec other = world_mode("other", 1, "sick");
    struct batch_step versions[] = {{.name = bytes_str("a"), .specs = &next, .specs_n = 1},
                                    {.specs = &bad, .specs_n = 1, AFTER("a")}};
    struct batch_step names[] = {
        {.name = bytes_str("a"), .change = CHANGE(RENAME, "web", .name = bytes_str("site"))},
        {.name = bytes_str("b"), .change = CHANGE(RM, "site"), AFTER("a")},
        {.specs = &other, .specs_n = 1, AFTER("b"), .deadline_ms = 30000}};

    bad.rollback_ms = 10000;
    for (int renames = 0; renames < 2; renames++) {
        struct world *w = with_web();
        struct ulid id = submit(w, 0, renames ? names : versions, renames ? 3 : 2, ON_FAILURE_UNDO);

        (void)ends(w, id, COMMAND_STATE_FAILED, "the whole batch was undone");
        world_until(w, world_with(w, "web", "MODE=well") == 1, KITH_MIN);
        world_free(w);
    }
}

static void one_shot_step_completes_when_it_exits(void **state)
{
    (void)state;
    struct world *w = with_web();
    struct service_spec migrate = world_mode("migrate", 1, "well");
    struct batch_step steps[] = {{.name = bytes_str("a"), .specs = &migrate, .specs_n = 1},
                                 {.change = CHANGE(SCALE, "web", .count = 2), AFTER("a")}};

    migrate.on_exit = ON_EXIT_NEVER;
    migrate.check.kind = CHECK_KIND_NONE;
    struct ulid id = submit(w, 0, steps, 2, ON_FAILURE_STOP);

    world_pass(w, KITH_MIN);
    assert_int_equal(count_of(w, 0, "web"), 1);
    struct node *n = &w->nodes[world_host_of(w, "migrate")];

    shell_exit(
        n, shell_find(n, instance_id(service_first_instance(world_service(w, 0, "migrate")))), 0);
    (void)ends(w, id, COMMAND_STATE_DONE, "in effect");
    assert_int_equal(count_of(w, 0, "web"), 2);
    world_free(w);
}

static void externally_reverted_step_fails(void **state)
{
    static const enum command_kind ways[] = {COMMAND_KIND_ROLLBACK, COMMAND_KIND_STOP,
                                             COMMAND_KIND_RM};
    struct service_spec bad = world_mode("web", 1, "sick"), next = world_mode("next", 1, "well");
    struct batch_step steps[] = {{.name = bytes_str("a"), .specs = &bad, .specs_n = 1},
                                 {.specs = &next, .specs_n = 1, AFTER("a")}};

    (void)state;
    for (size_t k = 0; k < sizeof(ways) / sizeof(ways[0]); k++) {
        struct world *w = with_web();
        struct ulid id = submit(w, 0, steps, 2, ON_FAILURE_STOP);

        world_pass(w, 10 * KITH_SEC);
        (void)change(w, &(struct change){.kind = ways[k], .service = bad.name});
        (void)ends(w, id, COMMAND_STATE_FAILED, "reverted it");
        assert_null(world_service(w, 0, "next"));
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_begins_when_those_before_it_are_in_effect),
        cmocka_unit_test(failed_command_triggers_the_batch_failure_policy),
        cmocka_unit_test(late_failure_undoes_the_other_steps),
        cmocka_unit_test(undo_keeps_concurrent_changes_and_reverts_the_rest),
        cmocka_unit_test(undo_reverts_two_changes_to_the_same_service),
        cmocka_unit_test(one_shot_step_completes_when_it_exits),
        cmocka_unit_test(externally_reverted_step_fails),
        cmocka_unit_test(only_one_command_with_the_same_expected_version_wins),
        cmocka_unit_test(waiting_command_expires_at_its_deadline),
        cmocka_unit_test(cancellation_triggers_the_batch_failure_policy),
        cmocka_unit_test(step_targets_the_original_owner_of_a_name),
        cmocka_unit_test(largest_batch_takes_several_decisions),
        cmocka_unit_test(invalid_batches_are_rejected),
        cmocka_unit_test(members_of_an_earlier_version_are_waited_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
