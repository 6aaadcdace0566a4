#include "world.h"

#include "test.h"

#include <string.h>

static void test_a_crashing_process_backs_off_and_fails(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);
    const struct instance *i;

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, &spec, 1);
    world_run(w, 3 * KITH_SEC);
    /* once, and three restarts after 100, 200 and 200 ms */
    size_t at = 0;

    for (unsigned k = 0; k < 4; k++) {
        at = world_logged(w, "end redis", at);
        assert_int_not_equal(at, 0);
    }
    assert_false(world_logged(w, "end redis", at));
    i = service_first_instance(world_service(w, 0, "redis"));
    assert_int_equal(i->state, INSTANCE_STATE_FAILED);
    assert_int_equal(world_says(w, i)->exit_status, 7);
    assert_int_equal(world_says(w, i)->restarts, 3);
    assert_null(w->nodes[0].processes); /* cleaned up after */

    /* a person's restart gives it another chance */
    world_trait(w, "redis", 0);
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, world_healthy(w, 0, "redis") == 1, 2 * KITH_SEC);
    world_free(w);
}

static void test_failed_instance_is_retried_on_another_host(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, &spec, 1);
    world_run(w, 5 * KITH_SEC);
    assert_true(world_logged(w, "start redis 0@a", 0));
    assert_true(world_logged(w, "start redis 0@b", 0));
    size_t at = world_log_end(w);

    world_trait(w, "redis", 0);
    world_run(w, 30 * KITH_SEC); /* both are avoided for a while, no storm */
    assert_false(world_logged(w, "start", at));
    world_until(w, world_healthy(w, 0, "redis") == 1, 60 * KITH_SEC);
    world_free(w);
}

static void test_start_failure_reports_its_reason(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);
    const struct instance *i;

    world_trait(w, "redis", TRAIT_BROKEN);
    world_apply(w, 0, &spec, 1);
    world_run(w, 50 * KITH_MS);
    i = service_first_instance(world_service(w, 0, "redis"));
    assert_int_equal(i->state, INSTANCE_STATE_PENDING);
    assert_true(bytes_equal_str(world_says(w, i)->reason,
                                "could not be started: no such program; starts again in 100 ms"));
    world_free(w);
}

/* Of the placement that names its first slot now. */
static bool placed_because(struct world *w, const char *service, const char *part)
{
    const struct slot slot = slot_ordinal(0);
    const struct placement *p = catalog_placement(world_service(w, 0, service), &slot);

    for (uint32_t k = 0; p && k < p->row.reasons_n; k++) {
        if (memmem(p->row.reasons[k].data, p->row.reasons[k].len, part, strlen(part)))
            return true;
    }
    return false;
}

static void test_instance_moves_if_its_host_cannot_start_it(void **state)
{
    (void)state;
    static const enum data_kind kinds[] = {DATA_KIND_CACHE, DATA_KIND_PERSISTENT};

    for (unsigned k = 0; k < 2; k++) {
        struct world *w = world_new(3);
        struct service_spec spec = world_spec("redis", 1, NULL);

        spec.data = kinds[k];
        w->nodes[0].full = w->nodes[1].full = true;
        world_apply(w, 2, &spec, 1);
        world_until(w, world_healthy(w, 2, "redis") == 1, 5 * KITH_SEC);
        assert_int_equal(world_host_of(w, "redis"), 2);
        world_free(w);
    }
}

static void test_host_specific_start_failure_is_reported(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "redis");

    w->nodes[host].full = true;
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, world_running_on(w, 1 - host, "redis") == 1, 10 * KITH_SEC);
    assert_true(placed_because(w, "redis", "no space left on device"));
    world_free(w);
}

static void test_pending_instance_starts_once_capacity_is_available(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    w->nodes[0].full = true;
    world_apply(w, 0, &spec, 1);
    world_run(w, 30 * KITH_MIN);
    const struct instance *i = service_first_instance(world_service(w, 0, "redis"));

    assert_non_null(i);
    assert_true(
        bytes_equal_str(world_says(w, i)->reason, "could not be started: no space left on device"));
    w->nodes[0].full = false;
    world_until(w, world_healthy(w, 0, "redis") == 1, 70 * KITH_SEC);
    world_free(w);
}

static void test_instance_runs_on_a_host_that_has_its_program(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("redis", 2, NULL);

    w->nodes[1].lacks = "redis";
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 2, 20 * KITH_SEC);
    world_free(w);
}

static void test_process_ignoring_the_stop_signal_is_killed_after_grace(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_trait(w, "redis", TRAIT_DEAF);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 2 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, false);
    kith_time told_us = w->now_us;

    world_until(w, world_running(w, "redis") == 0, 10 * KITH_SEC);
    assert_true(w->now_us >= told_us + 2 * KITH_SEC && w->now_us < told_us + 3 * KITH_SEC);
    assert_true(world_logged(w, "signal 15 redis", 0) < world_logged(w, "signal 9 redis", 0));
    world_run(w, 50 * KITH_MS);
    const struct instance *i = service_first_instance(world_service(w, 0, "redis"));
    assert_int_equal(i->state, INSTANCE_STATE_STOPPED);
    assert_true(bytes_equal_str(world_says(w, i)->reason,
                                "killed: it had not exited 2000 ms after signal 15"));
    world_free(w);
}

static uint32_t serving(struct world *w)
{
    const struct service *s = world_service(w, 0, "redis");

    return service_count_serving(&w->nodes[0].control->context.catalog, s);
}

/* A client that has just looked the instance up still reaches it. New lookups return another instance. */
static void test_replica_leaves_lookups_before_its_stop_signal(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 2, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 2, 2 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, serving(w) == 1, KITH_SEC);
    kith_time gone_us = w->now_us;

    assert_int_equal(world_running(w, "redis"), 2);
    assert_false(world_logged(w, "signal 15 redis", 0));
    world_until(w, world_logged(w, "signal 15 redis", 0), 2 * KITH_SEC);
    assert_true(w->now_us >= gone_us + 900 * KITH_MS);

    /* when none is to serve any more, nothing is waited for */
    world_until(w, world_healthy(w, 0, "redis") == 2, 10 * KITH_SEC);
    size_t at = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, false);
    world_until(w, world_logged(w, "signal 15 redis", at), 50 * KITH_MS);
    world_free(w);
}

static void test_check_results_remove_and_restore_the_endpoint(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 2 * KITH_SEC);
    world_trait(w, "redis", TRAIT_SICK);
    world_until(w, world_healthy(w, 0, "redis") == 0, 5 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 1); /* it is left running */
    world_trait(w, "redis", 0);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_free(w);
}

static void test_port_in_use_is_not_assigned(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    w->taken_port = 20000;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 2 * KITH_SEC);
    assert_int_equal(w->nodes[0].processes->ports[0].port, 20001);
    world_free(w);
}

static void test_fixed_port_in_use_causes_a_refusal(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct port_spec fixed = {.name = bytes_str("p"), .port = 6379};
    struct service_spec spec = world_spec("redis", 1, NULL);
    struct service_spec second = world_spec("cache", 1, NULL);

    spec.ports = second.ports = &fixed;
    w->taken_port = 6379;
    world_apply(w, 0, &spec, 1);
    world_run(w, KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 0);
    w->taken_port = 0;
    world_until(w, world_healthy(w, 0, "redis") == 1, 30 * KITH_SEC);
    assert_int_equal(w->nodes[0].processes->ports[0].port, 6379);
    /* nor do two services share it */
    world_apply(w, 0, &second, 1);
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_running(w, "cache"), 0);
    world_free(w);
}

static void test_running_instance_without_a_check_is_healthy(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("batch", 1, NULL);

    spec.check = (struct check_spec){0};
    spec.ports_n = 0;
    spec.argv_n = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "batch") == 1, KITH_SEC);
    assert_int_equal(w->nodes[0].processes->ports_n, 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_crashing_process_backs_off_and_fails),
        cmocka_unit_test(test_failed_instance_is_retried_on_another_host),
        cmocka_unit_test(test_start_failure_reports_its_reason),
        cmocka_unit_test(test_instance_moves_if_its_host_cannot_start_it),
        cmocka_unit_test(test_host_specific_start_failure_is_reported),
        cmocka_unit_test(test_pending_instance_starts_once_capacity_is_available),
        cmocka_unit_test(test_instance_runs_on_a_host_that_has_its_program),
        cmocka_unit_test(test_process_ignoring_the_stop_signal_is_killed_after_grace),
        cmocka_unit_test(test_replica_leaves_lookups_before_its_stop_signal),
        cmocka_unit_test(test_check_results_remove_and_restore_the_endpoint),
        cmocka_unit_test(test_port_in_use_is_not_assigned),
        cmocka_unit_test(test_fixed_port_in_use_causes_a_refusal),
        cmocka_unit_test(test_running_instance_without_a_check_is_healthy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
