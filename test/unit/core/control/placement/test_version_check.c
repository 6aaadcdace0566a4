/* Evaluation and rollback of new versions. test_rolling_update.c checks that a bad version affects at most one
 * instance. */
#include "core/control/placement/version_check.h"

#include "core/control/catalog/versions.h"
#include "lib/base/rng.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

static void apply(struct world *w, struct service_spec spec)
{
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
}

/* Three healthy instances of a first version. */
static struct world *api_runs(void)
{
    struct world *w = world_new(3);

    apply(w, world_mode("api", 3, "one"));
    world_until(w, world_healthy(w, 0, "api") == 3, 10 * KITH_SEC);
    return w;
}

static bool all_run(struct world *w, const char *env)
{
    return world_with(w, "api", env) == 3 && world_running(w, "api") == 3 &&
           world_healthy(w, 0, "api") == 3;
}

/* Every peer tells it, as `kith events` does. */
static bool has_event(struct world *w, const char *what)
{
    struct arena mem = {0};
    struct events events;
    unsigned told = 0;

    for (unsigned k = 0; k < w->nodes_n; k++) {
        journal_read(w->nodes[k].journal, 0, 1000, &events, &mem);
        for (uint32_t j = 0; j < events.events_n; j++)
            told += bytes_equal_str(events.events[j].type, what);
    }
    arena_deinit(&mem);
    return told == w->nodes_n;
}

/* Failures of the first version do not count against the second. */
static void test_fix_for_a_broken_version_is_kept(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    world_trait(w, "api", TRAIT_BROKEN);
    apply(w, world_mode("api", 3, "one"));
    world_run(w, 5 * KITH_SEC);
    world_trait(w, "api", 0);
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 40 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_true(all_run(w, "MODE=two"));
    assert_false(has_event(w, "service-back"));
    world_free(w);
}

/* A mistyped program is rolled back without waiting for the `rollback` timeout. */
static void test_unstartable_version_rolls_back_immediately(void **state)
{
    (void)state;
    struct world *w = api_runs();

    world_trait(w, "api", TRAIT_BROKEN);
    apply(w, world_mode("api", 3, "two"));
    world_until(w, has_event(w, "service-back"), 2 * KITH_SEC);
    world_trait(w, "api", 0);
    world_until(w, all_run(w, "MODE=one"), 10 * KITH_SEC);
    world_free(w);
}

/* The mesh of a host says that calls to the present version fail. */
static void callers_fail(struct world *w, unsigned host)
{
    struct node *n = &w->nodes[host];
    struct turn t = world_begin(n);
    const struct service *s = catalog_find(&n->control->context.catalog, bytes_str("api"));
    struct mesh_info info = {.service = bytes_str("api"),
                             .bad_version = s->row.spec,
                             .bad_requests = 30,
                             .bad_errors = 20};

    version_check_on_mesh_status(&n->control->scheduler, &n->control->context, &t,
                                 &(struct mesh_status){.services = &info, .services_n = 1});
    world_finish(n, &t);
}

/* All instances are already healthy on the new version. */
static void test_version_that_fails_requests_rolls_back(void **state)
{
    (void)state;
    struct world *w = api_runs();

    callers_fail(w, 1); /* there is none before it */
    world_run(w, 10 * KITH_SEC);
    assert_true(all_run(w, "MODE=one"));
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    callers_fail(w, 1);
    world_until(w, has_event(w, "service-back"), 2 * KITH_SEC);
    world_until(w, all_run(w, "MODE=one"), 60 * KITH_SEC);
    /* what is applied then is another one; and what has run for long is not bad for being new */
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    world_run(w, ROLLBACK_DEFAULT_TIMEOUT);
    callers_fail(w, 1);
    world_run(w, 10 * KITH_SEC);
    assert_true(all_run(w, "MODE=two"));
    world_free(w);
}

static void rejoin(struct world *w, unsigned node)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_revive(w, k);
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_heal(w, k, node);
}

static void test_errors_while_a_dependency_is_down_roll_nothing_back(void **state)
{
    (void)state;
    struct world *w = api_runs();
    struct service_spec two = world_mode("api", 3, "two");

    apply(w, world_spec("db", 1, NULL));
    world_until(w, world_healthy(w, 0, "db") == 1, 10 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    two.depends_on = &(struct start_dependency){.service = bytes_str("db")};
    two.depends_on_n = 1;
    apply(w, two);
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_STOP, "db", 0, /* cascade= */ false);
    world_until(w, world_healthy(w, 1, "db") == 0, 60 * KITH_SEC);
    callers_fail(w, 1);
    world_change(w, 0, COMMAND_KIND_START, "db", 0, /* cascade= */ false);
    world_until(w, world_healthy(w, 1, "db") == 1, 60 * KITH_SEC);
    callers_fail(w, 1);
    world_run(w, 60 * KITH_SEC);
    assert_true(all_run(w, "MODE=two"));
    world_free(w);
}

/* The isolated replica cannot reach its database. The mesh still has those errors after the partition. */
static void test_errors_during_a_partition_roll_nothing_back(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    world_isolate(w, 2);
    world_run(w, 5 * KITH_SEC);
    callers_fail(w, 2);
    rejoin(w, 2);
    world_run(w, 10 * KITH_SEC);
    callers_fail(w, 2);
    world_run(w, 60 * KITH_SEC);
    assert_true(all_run(w, "MODE=two"));
    world_free(w);
}

static void test_the_smaller_side_of_a_partition_rolls_nothing_back(void **state)
{
    (void)state;
    struct world *w = api_runs();
    struct service_spec two = world_mode("api", 3, "two");

    two.rollback_ms = 20000;
    apply(w, two);
    world_sick(w, 2, "api", true);
    world_isolate(w, 2);
    world_run(w, 120 * KITH_SEC);
    world_sick(w, 2, "api", false);
    rejoin(w, 2);
    world_run(w, 120 * KITH_SEC);
    assert_true(all_run(w, "MODE=two"));
    world_free(w);
}

/* The same process with another fallback. */
static struct service_spec with_fallback(const char *mode, const char *text)
{
    struct service_spec spec = world_mode("api", 3, mode);

    spec.mesh.kind = MESH_KIND_HTTP;
    spec.mesh.fallback_response =
        (struct mesh_fallback_response){.status = 503, .text = bytes_str(text)};
    return spec;
}

static bool falls_back(struct world *w, const char *text)
{
    const struct service_spec *spec =
        target_spec(&w->nodes[0].control->context.catalog, world_service(w, 0, "api"));

    return bytes_equal_str(spec->mesh.fallback_response.text, text);
}

/* A rollback would fix nothing, and would remove the fallback while it is needed. */
static void test_new_fallback_of_an_unhealthy_service_is_kept(void **state)
{
    (void)state;
    struct world *w = api_runs();

    world_run(w, ROLLBACK_DEFAULT_TIMEOUT);
    apply(w, with_fallback("one", "soon"));
    world_run(w, 10 * KITH_SEC);
    callers_fail(w, 1);
    world_run(w, 10 * KITH_SEC);
    assert_true(falls_back(w, "soon"));
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    world_trait(w, "api", TRAIT_SICK);
    world_until(w, world_healthy(w, 0, "api") == 0, 20 * KITH_SEC);
    apply(w, with_fallback("two", "late"));
    world_run(w, 2 * ROLLBACK_DEFAULT_TIMEOUT);
    assert_true(falls_back(w, "late"));
    world_free(w);
}

static void test_new_fallback_does_not_mask_a_bad_version(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 60 * KITH_SEC);
    apply(w, with_fallback("two", "soon"));
    world_run(w, 5 * KITH_SEC);
    callers_fail(w, 1);
    world_run(w, 5 * KITH_SEC);
    callers_fail(w, 1);
    world_until(w, all_run(w, "MODE=one"), 60 * KITH_SEC);
    world_free(w);
}

static bool has_first(struct world *w, unsigned node)
{
    for (const struct process *p = w->nodes[node].processes; p; p = p->next) {
        if (p->running && strstr(p->env, "MODE=one"))
            return true;
    }
    return false;
}

/* If hosts are lost during a bad rollout, their slots are down only briefly, not for the whole `rollback` timeout. */
static void test_slots_lost_during_a_rollout_use_the_last_good_version(void **state)
{
    (void)state;
    static const char *const modes[] = {"sick", "crash"};

    for (unsigned k = 0; k < 2; k++) {
        struct world *w = world_new(5);
        unsigned lost = 4;

        apply(w, world_mode("api", 3, "one"));
        world_until(w, world_healthy(w, 0, "api") == 3, 10 * KITH_SEC);
        struct service_spec bad = world_mode("api", 3, modes[k]);

        bad.order = UPDATE_ORDER_STOP_FIRST;
        apply(w, bad);
        world_pass(w, 10 * KITH_SEC);
        assert_int_equal(world_healthy(w, 0, "api"), 2);
        while (!has_first(w, lost))
            lost--;
        assert_int_not_equal(lost, 0);
        world_power_off(w, lost);
        world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
        world_until(w, world_healthy(w, 0, "api") == 2, 10 * KITH_SEC);
        world_pass(w, KITH_MIN);
        assert_int_equal(world_healthy(w, 0, "api"), 2);
        world_until(w, all_run(w, "MODE=one"), ROLLBACK_DEFAULT_TIMEOUT + 20 * KITH_SEC);
        world_free(w);
    }
}

static void test_rollback_is_reported_everywhere_and_persists(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "sick"));
    world_run(w, ROLLBACK_DEFAULT_TIMEOUT - 5 * KITH_SEC);
    assert_int_equal(world_with(w, "api", "MODE=sick"), 1);
    assert_false(has_event(w, "service-back"));
    world_until(w, all_run(w, "MODE=one"), 20 * KITH_SEC);
    world_until(w, has_event(w, "service-back"), KITH_SEC);
    world_change(w, 1, COMMAND_KIND_RESTART, "api", 0, false);
    world_run(w, 20 * KITH_SEC);
    assert_true(all_run(w, "MODE=one"));
    assert_true(world_agree(w));
    /* the same again is another try */
    apply(w, world_mode("api", 3, "sick"));
    world_until(w, world_with(w, "api", "MODE=sick") == 1, 5 * KITH_SEC);
    world_free(w);
}

static const char *text_of_change(struct world *w, struct arena *mem)
{
    struct wire_error err;
    struct changed changed;

    assert_true(world_done(w));
    assert_int_equal(changed_decode(&changed, arena_bytes(mem, buf_bytes(&w->reply)), mem, &err),
                     0);
    return arena_str(mem, changed.text);
}

/* Applies a version that never becomes healthy, waits for the automatic rollback, and then requests a manual one. */
static const char *try_and_go_back(struct world *w, const char *to, struct arena *mem)
{
    apply(w, world_mode("api", 3, "sick"));
    world_until(w, world_with(w, "api", "MODE=sick") > 0, 10 * KITH_SEC);
    world_until(w, all_run(w, to), ROLLBACK_DEFAULT_TIMEOUT + 30 * KITH_SEC);
    world_change(w, 1, COMMAND_KIND_ROLLBACK, "api", 0, false);
    return text_of_change(w, mem);
}

/* A manual rollback right after an automatic one reports that, and lists the available versions. */
static void test_second_rollback_lists_the_available_versions(void **state)
{
    (void)state;
    struct world *w = api_runs();
    struct arena mem = {0};
    const char *text = try_and_go_back(w, "MODE=one", &mem);

    assert_non_null(
        strstr(text, "rolled back automatically, because the version of 2023-11-14 22:"));
    assert_non_null(strstr(text, "nothing restarts. There is no earlier version"));
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 20 * KITH_SEC);
    text = try_and_go_back(w, "MODE=two", &mem);
    assert_non_null(strstr(text, "Repeat the command to roll back to the version of 2023"));
    world_change(w, 1, COMMAND_KIND_ROLLBACK, "api", 0, false);
    assert_non_null(strstr(text_of_change(w, &mem), "api: back to the version of 2023"));
    world_until(w, all_run(w, "MODE=one"), 30 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

static void test_fix_applied_during_a_bad_rollout_wins(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "sick"));
    world_run(w, ROLLBACK_DEFAULT_TIMEOUT - 5 * KITH_SEC);
    apply(w, world_mode("api", 3, "fixed"));
    world_until(w, all_run(w, "MODE=fixed"), 20 * KITH_SEC);
    world_run(w, 2 * ROLLBACK_DEFAULT_TIMEOUT);
    assert_true(all_run(w, "MODE=fixed"));
    world_free(w);
}

/* It does not inherit the bad version's backoff. */
static void test_next_version_starts_without_backoff(void **state)
{
    (void)state;
    static const uint32_t backoff_ms[] = {200000};
    struct world *w = api_runs();
    struct service_spec spec = world_mode("api", 3, "crash");

    spec.restart = (struct restart_policy){.backoff_ms = backoff_ms, .backoff_ms_n = 1};
    apply(w, spec);
    world_run(w, 30 * KITH_SEC);
    assert_true(all_run(w, "MODE=one"));
    apply(w, world_mode("api", 3, "fixed"));
    world_until(w, all_run(w, "MODE=fixed"), 5 * KITH_SEC);
    world_free(w);
}

static void test_proven_version_never_rolls_back(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 20 * KITH_SEC);
    world_trait(w, "api", TRAIT_SICK);
    world_run(w, 3 * ROLLBACK_DEFAULT_TIMEOUT);
    assert_int_equal(world_healthy(w, 0, "api"), 0);
    assert_int_equal(world_with(w, "api", "MODE=two"), 3);
    world_free(w);
}

static void test_rollback_timeout_can_be_set_or_disabled(void **state)
{
    (void)state;
    struct world *w = api_runs();
    struct service_spec spec = world_mode("api", 3, "sick");

    spec.rollback_ms = UINT32_MAX;
    apply(w, spec);
    world_run(w, 3 * ROLLBACK_DEFAULT_TIMEOUT);
    assert_int_equal(world_with(w, "api", "MODE=sick"), 1);
    world_free(w);
    w = api_runs();
    spec.rollback_ms = 10000;
    apply(w, spec);
    world_until(w, all_run(w, "MODE=one"), 20 * KITH_SEC);
    world_free(w);
}

/* As a Compose file gives it by default: an instance that exits is not restarted. */
static void deploy(struct world *w, const char *mode)
{
    struct service_spec spec = world_mode("s-api", 2, mode);

    spec.stack = (struct stack_member){.name = bytes_str("s"), .service = bytes_str("api")};
    spec.on_exit = ON_EXIT_NEVER;
    spec.stop.grace_ms = 30000;
    spec.rollback_ms = 20000;
    spec.min_up_ms = 1000;
    apply(w, spec);
}

static bool only_runs(struct world *w, const char *env)
{
    return world_with(w, "s-api", env) == 2 && world_running(w, "s-api") == 2;
}

static void test_an_exit_does_not_count_against_the_next_version(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy(w, "crash");
    world_run(w, 5 * KITH_SEC);
    deploy(w, "fixed");
    world_run(w, KITH_MIN);
    assert_true(only_runs(w, "MODE=fixed"));
    assert_false(has_event(w, "service-back"));
    world_free(w);
}

/* Good and bad versions and rollbacks meet each other at any step, and some instances ignore their stop signal. */
static void overlap_deploys(uint64_t seed)
{
    static const char *const kinds[] = {"good", "good", "good", "sick", "crash", NULL};
    struct world *w = world_new(3);
    struct rng rng;
    char mode[16];

    rng_seed(&rng, seed);
    deploy(w, "first");
    world_until(w, world_healthy(w, 0, "s-api") == 2, 10 * KITH_SEC);
    for (unsigned k = 0; k < 5; k++) {
        const char *kind = kinds[rng_below(&rng, sizeof(kinds) / sizeof(*kinds))];

        world_trait(w, "s-api", rng_below(&rng, 2) ? TRAIT_DEAF : 0);
        if (kind) {
            snprintf(mode, sizeof(mode), "%s-%u", kind, k);
            deploy(w, mode);
        } else {
            world_change(w, 0, COMMAND_KIND_ROLLBACK, "s-api", 0, /* cascade= */ false);
        }
        kith_time pause = (kith_time)rng_below(&rng, 1000);

        world_run(w, pause * (rng_below(&rng, 2) ? 2000 : 50));
    }
    world_trait(w, "s-api", 0);
    deploy(w, "last");
    world_run(w, 2 * KITH_MIN);
    if (!only_runs(w, "MODE=last"))
        fail_msg("seed %llu: the last version does not run", (unsigned long long)seed);
    world_free(w);
}

static void test_a_good_version_stays_after_overlapping_deploys(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 400; seed++)
        overlap_deploys(seed);
}

static void test_manual_rollback_and_roll_forward(void **state)
{
    (void)state;
    struct world *w = api_runs();

    world_change(w, 1, COMMAND_KIND_ROLLBACK, "api", 0, false);
    assert_true(world_refused(w, "no other version"));
    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 20 * KITH_SEC);
    world_change(w, 2, COMMAND_KIND_SCALE, "api", 4, false);
    world_change(w, 1, COMMAND_KIND_ROLLBACK, "api", 0, false);
    assert_true(world_done(w));
    world_until(w, world_with(w, "api", "MODE=one") == 4, 30 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_ROLLBACK, "api", 0, false);
    world_until(w, world_with(w, "api", "MODE=two") == 4, 30 * KITH_SEC);
    world_free(w);
}

/* Applying the version that runs since the rollback restarts nothing, and clears the rolled-back status. */
static void test_rollback_target_can_be_applied(void **state)
{
    (void)state;
    struct world *w = api_runs();
    struct ulid applied;

    apply(w, world_mode("api", 3, "sick"));
    world_run(w, ROLLBACK_DEFAULT_TIMEOUT - 5 * KITH_SEC);
    world_until(w, all_run(w, "MODE=one"), 20 * KITH_SEC);
    world_change(w, 1, COMMAND_KIND_ROLLBACK, "api", 0, false);
    assert_true(world_done(w));
    size_t at = world_log_end(w);

    apply(w, world_mode("api", 3, "one"));
    world_run(w, 20 * KITH_SEC);
    assert_false(world_logged(w, "end api", at));
    applied = service_applied_version(world_service(w, 2, "api"));
    assert_true(ulid_equal(&applied, &world_service(w, 2, "api")->row.spec));
    world_free(w);
}

/* After two bad versions in a row, the newest version that is not bad runs. */
static void test_rollback_skips_all_bad_versions(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "sick"));
    world_run(w, 5 * KITH_SEC);
    apply(w, world_mode("api", 3, "crash"));
    world_until(w, all_run(w, "MODE=one"), 2 * ROLLBACK_DEFAULT_TIMEOUT + 60 * KITH_SEC);
    world_free(w);
}

/* Its rows would be refused by a member of an earlier version. */
static void test_nothing_is_decided_until_all_members_know_the_table(void **state)
{
    (void)state;
    struct world *w = api_runs();

    w->nodes[2].older = FEATURE_LEVEL - FEATURE_VERSIONS + 1;
    world_crash(w, 2);
    world_restart(w, 2);
    world_until(w, world_healthy(w, 0, "api") == 3, 20 * KITH_SEC);
    world_pass(w, KITH_SEC);
    struct service_spec sick = world_mode("api", 3, "sick");
    const struct changed *response =
        world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = &sick, .specs_n = 1});

    assert_non_null(strstr(arena_str(&w->kept, response->text),
                           "not rolled back until the host c is upgraded"));
    world_run(w, 2 * ROLLBACK_DEFAULT_TIMEOUT);
    assert_int_equal(world_with(w, "api", "MODE=sick"), 1);
    for (unsigned k = 0; k < 3; k++)
        assert_null(state_first(w->nodes[k].state, TABLE_ID_VERSION, (struct bytes){0}));
    w->nodes[2].older = 0;
    world_crash(w, 2);
    world_restart(w, 2);
    world_until(w, all_run(w, "MODE=one"), 60 * KITH_SEC);
    world_free(w);
}

static void test_versions_are_removed_with_their_service(void **state)
{
    (void)state;
    struct world *w = api_runs();

    apply(w, world_mode("api", 3, "two"));
    world_until(w, all_run(w, "MODE=two"), 20 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    assert_non_null(state_first(w->nodes[0].state, TABLE_ID_VERSION, (struct bytes){0}));
    world_change(w, 0, COMMAND_KIND_RM, "api", 0, false);
    world_run(w, 20 * KITH_SEC);
    assert_null(state_first(w->nodes[0].state, TABLE_ID_VERSION, (struct bytes){0}));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fix_for_a_broken_version_is_kept),
        cmocka_unit_test(test_unstartable_version_rolls_back_immediately),
        cmocka_unit_test(test_version_that_fails_requests_rolls_back),
        cmocka_unit_test(test_errors_while_a_dependency_is_down_roll_nothing_back),
        cmocka_unit_test(test_errors_during_a_partition_roll_nothing_back),
        cmocka_unit_test(test_the_smaller_side_of_a_partition_rolls_nothing_back),
        cmocka_unit_test(test_new_fallback_of_an_unhealthy_service_is_kept),
        cmocka_unit_test(test_new_fallback_does_not_mask_a_bad_version),
        cmocka_unit_test(test_slots_lost_during_a_rollout_use_the_last_good_version),
        cmocka_unit_test(test_rollback_is_reported_everywhere_and_persists),
        cmocka_unit_test(test_second_rollback_lists_the_available_versions),
        cmocka_unit_test(test_fix_applied_during_a_bad_rollout_wins),
        cmocka_unit_test(test_next_version_starts_without_backoff),
        cmocka_unit_test(test_proven_version_never_rolls_back),
        cmocka_unit_test(test_rollback_timeout_can_be_set_or_disabled),
        cmocka_unit_test(test_an_exit_does_not_count_against_the_next_version),
        cmocka_unit_test(test_a_good_version_stays_after_overlapping_deploys),
        cmocka_unit_test(test_manual_rollback_and_roll_forward),
        cmocka_unit_test(test_rollback_target_can_be_applied),
        cmocka_unit_test(test_rollback_skips_all_bad_versions),
        cmocka_unit_test(test_nothing_is_decided_until_all_members_know_the_table),
        cmocka_unit_test(test_versions_are_removed_with_their_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
