#include "core/control/host/instance_deps.h"

#include "core/control/catalog/service_status.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define SOON (10 * KITH_SEC)

/* db, and two instances of api that have this edge to it. */
static struct world *with_edge(const char *edge)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""), world_edges(w, "api", 2, edge)};

    specs[1].restart.unhealthy_ms = 5000;
    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 2, SOON);
    world_pass(w, SOON);
    return w;
}

static void set_db(struct world *w, bool well)
{
    world_trait(w, "db", well ? 0 : TRAIT_SICK);
    world_until(w, world_healthy(w, 0, "db") == well, SOON);
    world_pass(w, 3 * SOON);
}

static unsigned starts_of_api(struct world *w)
{
    unsigned count = 0;

    for (const char *at = buf_cstr(&w->log); (at = strstr(at, "start api")) != NULL; at++)
        count++;
    return count;
}

static void expect_api(struct world *w, uint32_t running, uint32_t healthy, unsigned starts)
{
    assert_int_equal(world_running(w, "api"), running);
    assert_int_equal(world_healthy(w, 0, "api"), healthy);
    assert_int_equal(starts_of_api(w), starts);
}

static void test_each_policy_does_what_it_says(void **state)
{
    static const struct {
        const char *edge;
        uint32_t running, healthy;
        unsigned starts_after;
    } all[] = {{"db", 2, 2, 2},
               {"db?", 2, 2, 2},
               {"db:wait", 2, 0, 2},
               {"db:restart", 2, 2, 4},
               {"db:stop", 0, 0, 4}};

    (void)state;
    for (size_t k = 0; k < sizeof(all) / sizeof(all[0]); k++) {
        struct world *w = with_edge(all[k].edge);

        set_db(w, false);
        expect_api(w, all[k].running, all[k].healthy, 2);
        set_db(w, true);
        expect_api(w, 2, 2, all[k].starts_after);
        world_free(w);
    }
}

static void test_restarted_daemon_remembers_lost_dependencies(void **state)
{
    (void)state;
    for (int waits = 0; waits < 2; waits++) {
        struct world *w = with_edge(waits ? "db:wait" : "db:restart");

        set_db(w, false);
        for (unsigned k = 0; k < 3; k++)
            world_restart(w, k);
        world_pass(w, SOON);
        expect_api(w, 2, waits ? 0 : 2, 2);
        set_db(w, true);
        expect_api(w, 2, 2, waits ? 2 : 4);
        world_free(w);
    }
}

static void test_brief_daemon_outage_is_not_a_dependency_loss(void **state)
{
    struct world *w = with_edge("db:stop");
    unsigned host = world_host_of(w, "db");

    (void)state;
    world_crash(w, host);
    world_dead(w, host, (host + 1) % 3);
    world_pass(w, SOON);
    world_restart(w, host);
    world_pass(w, SOON);
    expect_api(w, 2, 2, 2);
    world_free(w);
}

static void test_quickly_replaced_dependency_still_counts_as_lost(void **state)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""),
                                   world_edges(w, "api", 3, "db:restart")};

    (void)state;
    specs[1].every_host = true;
    world_apply(w, 0, specs, 2);
    world_pass(w, 2 * SOON);
    assert_int_equal(starts_of_api(w), 3);
    world_power_off(w, world_host_of(w, "db"));
    world_pass(w, 2 * SOON);
    assert_int_equal(world_running(w, "db"), 1);
    assert_int_equal(starts_of_api(w), 5);
    world_free(w);
}

static void test_one_instance_that_is_left_is_enough(void **state)
{
    struct world *w = with_edge("db:stop");

    (void)state;
    world_change(w, 0, COMMAND_KIND_SCALE, "db", 3, false);
    world_until(w, world_healthy(w, 0, "db") == 3, SOON);
    world_sick(w, 0, "db", true);
    world_sick(w, 1, "db", true);
    world_pass(w, 3 * SOON);
    assert_int_equal(world_healthy(w, 0, "db"), 1);
    expect_api(w, 2, 2, 2);
    world_free(w);
}

static void test_another_policy_takes_effect_without_a_restart(void **state)
{
    struct world *w = with_edge("db:wait");
    struct service_spec api = world_edges(w, "api", 2, "db");

    (void)state;
    set_db(w, false);
    world_apply(w, 0, &api, 1);
    world_pass(w, SOON);
    expect_api(w, 2, 2, 2);
    world_free(w);
}

static void test_completed_dependency_is_never_lost(void **state)
{
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""),
                                   world_edges(w, "api", 2, "db:stop")};

    (void)state;
    specs[0].on_exit = ON_EXIT_ON_FAILURE;
    specs[0].check.kind = CHECK_KIND_NONE;
    world_trait(w, "db", TRAIT_FINISHES);
    world_apply(w, 0, specs, 2);
    world_pass(w, 3 * SOON);
    world_change(w, 0, COMMAND_KIND_RESTART, "db", 0, false);
    world_pass(w, 3 * SOON);
    expect_api(w, 2, 2, 2);
    world_free(w);
}

static void test_hosts_of_the_release_before_refuse_a_policy(void **state)
{
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""),
                                   world_edges(w, "api", 2, "db:stop")};

    (void)state;
    w->nodes[1].older = FEATURE_LEVEL - FEATURE_HEALTH + 1;
    world_restart(w, 1);
    world_pass(w, KITH_SEC);
    world_apply(w, 0, specs, 2);
    assert_true(world_refused(w, "on_loss"));
    world_free(w);
}

enum { APPLY_DB, APPLY_CACHE, APPLY_API, DB_RECOVERS, STEPS };

/* Time passes, and at no moment of it api runs while db is not healthy. */
static void watch(struct world *w, kith_time for_us)
{
    for (kith_time until_us = w->now_us + for_us; w->now_us < until_us;) {
        world_step(w);
        if (world_running(w, "api"))
            assert_int_equal(world_healthy(w, world_host_of(w, "api"), "db"), 1);
    }
}

/* Order `number` of the 24. The optional one never gets healthy. */
static void apply_in_order(unsigned number, kith_time between_us)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""), world_edges(w, "cache", 1, ""),
                                   world_edges(w, "api", 1, "db cache?")};
    unsigned left[STEPS] = {APPLY_DB, APPLY_CACHE, APPLY_API, DB_RECOVERS};

    world_trait(w, "db", TRAIT_SICK);
    world_trait(w, "cache", TRAIT_SICK);
    for (unsigned n = STEPS; n > 0; number /= n--) {
        unsigned step = left[number % n];

        left[number % n] = left[n - 1];
        if (step == DB_RECOVERS)
            world_trait(w, "db", 0);
        else
            world_apply(w, n % 3, &specs[step], 1);
        if (step == APPLY_API && !world_done(w))
            assert_true(world_refused(w, "it needs db"));
        watch(w, between_us);
    }
    if (!world_service(w, 0, "api"))
        world_apply(w, 0, &specs[APPLY_API], 1);
    watch(w, SOON);
    assert_int_equal(world_healthy(w, 0, "api"), 1);
    assert_int_equal(world_healthy(w, 0, "cache"), 0);
    world_free(w);
}

static void test_only_required_dependencies_block_in_any_start_order(void **state)
{
    (void)state;
    for (unsigned number = 0; number < 24; number++) {
        apply_in_order(number, 5 * KITH_MS);
        apply_in_order(number, 2 * KITH_SEC);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_policy_does_what_it_says),
        cmocka_unit_test(test_restarted_daemon_remembers_lost_dependencies),
        cmocka_unit_test(test_brief_daemon_outage_is_not_a_dependency_loss),
        cmocka_unit_test(test_quickly_replaced_dependency_still_counts_as_lost),
        cmocka_unit_test(test_one_instance_that_is_left_is_enough),
        cmocka_unit_test(test_another_policy_takes_effect_without_a_restart),
        cmocka_unit_test(test_completed_dependency_is_never_lost),
        cmocka_unit_test(test_hosts_of_the_release_before_refuse_a_policy),
        cmocka_unit_test(test_only_required_dependencies_block_in_any_start_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
