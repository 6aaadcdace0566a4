#include "core/control/endpoints/discovery.h"

#include "world.h"

#include "test.h"

#include <stdio.h>

/* Every peer publishes each change to its own lookup file, with the local endpoint first. */
static void changes_are_published_on_every_host(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_spec("api", 2, NULL)};

    assert_true(world_logged(w, "all told@a", 0) > 0);
    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 2 && world_healthy(w, 1, "api") == 2,
                5 * KITH_SEC);
    world_pass(w, DISCOVERY_DELAY);
    assert_true(world_logged(w, "told api 0@a", 0) > 0);
    assert_true(world_logged(w, "told api 2@a", 0) > 0);
    assert_true(world_logged(w, "told api 2@b", 0) > 0);
    size_t end = world_logged(w, "told api 2@b", 0);

    assert_true(world_logged(w, "nearest api b@b", end) > 0);
    assert_true(world_logged(w, "nearest api a@a", 0) > 0);
    world_free(w);
}

static void a_stopping_instance_is_in_transition_until_stop_after_has_passed(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("deaf", 2, NULL);

    world_trait(w, "deaf", TRAIT_DEAF);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "deaf") == 2, 5 * KITH_SEC);
    world_pass(w, 2 * DISCOVERY_DELAY);
    assert_true(world_logged(w, "in transition deaf@a", 0) > 0);
    size_t before = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_SCALE, "deaf", 1, false);
    world_pass(w, 900 * KITH_MS);
    assert_true(world_logged(w, "in transition deaf@a", before) > 0);
    assert_int_equal(world_logged(w, "closed deaf@a", before), 0);
    world_until(w, world_logged(w, "signal 15 deaf", before), KITH_SEC);
    world_pass(w, DISCOVERY_DELAY);
    assert_true(world_logged(w, "closed deaf@a", before) > 0);
    world_free(w);
}

/* An isolated change is published immediately. A burst is batched. */
static void rapid_changes_are_batched(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("api", 1, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_pass(w, 2 * DISCOVERY_DELAY);
    size_t before = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_SCALE, "api", 4, false);
    world_until(w, world_healthy(w, 0, "api") == 4, 5 * KITH_SEC);
    world_pass(w, DISCOVERY_DELAY);
    size_t told = world_logged(w, "told api 4@a", before);

    assert_true(told > 0);
    assert_int_equal(world_logged(w, "told api 4@a", told), 0);
    world_free(w);
}

static void endpoints_of_a_dead_host_go_at_once(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_spec("api", 2, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 2, 5 * KITH_SEC);
    size_t before = world_log_end(w);

    world_kill(w, 1);
    world_until(w, world_logged(w, "told api 1@a", before) > 0, 1 * KITH_SEC);
    world_free(w);
}

/* Only the daemon was killed. Lookups must not be empty while other hosts probe the endpoint. */
static void the_only_endpoint_stays_while_it_answers(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("api", 1, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_pass(w, KITH_SEC);
    size_t before = world_log_end(w);
    unsigned host = world_host_of(w, "api");

    world_crash(w, host);
    world_dead(w, host, host ? 0 : 1);
    world_pass(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "told api 0@", before));
    assert_int_equal(world_running(w, "api"), 1);
    world_free(w);
}

/* The endpoint died with its host. It stays briefly, since it is better than an empty result. */
static void the_only_endpoint_goes_when_nothing_answers(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec specs[] = {world_spec("api", 1, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_trait(w, "api", TRAIT_BROKEN);
    size_t before = world_log_end(w);
    unsigned host = world_host_of(w, "api");

    world_power_off(w, host);
    world_until(w, world_logged(w, host ? "told api 0@a" : "told api 0@b", before) > 0,
                2 * LOST_RECENT_PERIOD);
    world_free(w);
}

static void service_removal_is_published(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("api", 1, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_RM, "api", 0, false);
    world_until(w, world_logged(w, "told api gone@a", 0) > 0, 30 * KITH_SEC);
    world_free(w);
}

static void restart_publishes_all_stored_services(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("api", 1, NULL), world_spec("web", 1, NULL)};

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "web") == 1 && world_healthy(w, 0, "api") == 1,
                5 * KITH_SEC);
    world_crash(w, 0);
    size_t before = world_log_end(w);

    world_restart(w, 0);
    world_run(w, 10 * KITH_MS);
    assert_true(world_logged(w, "telling again@a", before) > 0);
    assert_true(world_logged(w, "told api 1@a", before) > 0);
    assert_true(world_logged(w, "told web 1@a", before) > 0);
    assert_true(world_logged(w, "all told@a", before) > 0);
    world_free(w);
}

/* The host could not write the file, so everything is published again after a delay. */
static void failed_write_causes_a_full_resync(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_spec("api", 1, NULL)};

    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_run(w, 100 * KITH_MS);
    size_t before = world_log_end(w);
    struct turn t = {.now_us = w->now_us, .state = w->nodes[0].state};

    control_on_lookup_failure(w->nodes[0].control, &t);
    world_until(w, world_logged(w, "telling again@a", before) > 0, 2 * DISCOVERY_RETRY);
    assert_true(w->now_us >= t.now_us + DISCOVERY_RETRY);
    assert_true(world_logged(w, "told api 1@a", before) > 0);
    assert_true(world_logged(w, "all told@a", before) > 0);
    world_free(w);
}

/* A large registry is published in several steps, and becomes visible after the last. */
static void many_services_are_published_in_batches(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct control *c = w->nodes[0].control;
    struct effects out = {0};
    struct turn t = {.now_us = w->now_us, .out = &out, .state = w->nodes[0].state};
    char name[16];

    control_on_lookup_failure(c, &t);
    t.now_us += DISCOVERY_RETRY;
    for (unsigned k = 0; k < DISCOVERY_BATCH + 5; k++) {
        snprintf(name, sizeof(name), "s%u", k);
        lookup_changes_add_name(&c->endpoints.discovery.changes, bytes_str(name));
    }
    control_publish_changes(c, &t);
    assert_int_equal(out.count, 1);
    assert_int_equal(out.items[0].lookup.services_n, DISCOVERY_BATCH);
    assert_true(out.items[0].lookup.full_begin);
    assert_false(out.items[0].lookup.full_end);
    assert_true(discovery_deadline(&c->endpoints.discovery) <= t.now_us);
    control_publish_changes(c, &t);
    assert_int_equal(out.items[1].lookup.services_n, 5);
    assert_false(out.items[1].lookup.full_begin);
    assert_true(out.items[1].lookup.full_end);
    assert_true(discovery_deadline(&c->endpoints.discovery) == KITH_NEVER);
    control_publish_changes(c, &t);
    assert_int_equal(out.count, 2);
    effects_deinit(&out);
    world_free(w);
}

static void membership_changes_are_published(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    world_pass(w, 2 * DISCOVERY_DELAY);
    assert_true(world_logged(w, "member a alive@a", 0) > 0);
    assert_true(world_logged(w, "member b alive@a", 0) > 0);
    size_t before = world_log_end(w);

    world_kill(w, 1);
    world_until(w, world_logged(w, "member b dead@a", before) > 0, 1 * KITH_SEC);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_are_published_on_every_host),
        cmocka_unit_test(a_stopping_instance_is_in_transition_until_stop_after_has_passed),
        cmocka_unit_test(rapid_changes_are_batched),
        cmocka_unit_test(endpoints_of_a_dead_host_go_at_once),
        cmocka_unit_test(the_only_endpoint_stays_while_it_answers),
        cmocka_unit_test(the_only_endpoint_goes_when_nothing_answers),
        cmocka_unit_test(service_removal_is_published),
        cmocka_unit_test(restart_publishes_all_stored_services),
        cmocka_unit_test(failed_write_causes_a_full_resync),
        cmocka_unit_test(many_services_are_published_in_batches),
        cmocka_unit_test(membership_changes_are_published),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
