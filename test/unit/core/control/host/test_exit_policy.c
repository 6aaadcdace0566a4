#include "world.h"

#include "test.h"

static struct service_spec plain(const char *name, enum on_exit on_exit)
{
    struct service_spec spec = world_spec(name, 1, NULL);

    spec.check = (struct check_spec){0};
    spec.on_exit = on_exit;
    return spec;
}

static const struct instance_row *first(struct world *w, const char *service)
{
    return world_says(w, service_first_instance(world_service(w, 0, service)));
}

static unsigned starts(struct world *w, const char *line)
{
    unsigned count = 0;

    for (size_t at = 0; (at = world_logged(w, line, at)) != 0;)
        count++;
    return count;
}

static void test_completed_instance_is_not_restarted(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = plain("redis", ON_EXIT_ON_FAILURE);

    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 1);
    assert_int_equal(first(w, "redis")->state, INSTANCE_STATE_STOPPED);
    assert_true(first(w, "redis")->done);

    /* nor when its host is lost */
    world_power_off(w, world_logged(w, "start redis 0@a", 0)   ? 0
                       : world_logged(w, "start redis 0@b", 0) ? 1
                                                               : 2);
    world_pass(w, 3 * KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 1);
    world_free(w);
}

static void test_completed_instance_runs_again_on_request(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = plain("redis", ON_EXIT_NEVER);

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 1);
    assert_int_equal(first(w, "redis")->exit_status, 7);

    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 2);

    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, false);
    world_pass(w, KITH_SEC);
    world_change(w, 0, COMMAND_KIND_START, "redis", 0, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 3);

    spec.env_n = 0;
    spec.tags_n = 0;
    spec.stop.grace_ms = 4321; /* another version */
    world_apply(w, 0, &spec, 1);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 4);

    world_restart(w, 0); /* the daemon: nobody asked for anything */
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 4);
    world_free(w);
}

static void test_failure_is_retried_if_configured(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = plain("redis", ON_EXIT_ON_FAILURE);

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, &spec, 1);
    world_until(w, starts(w, "start redis 0") == 3, KITH_SEC);
    world_trait(w, "redis", TRAIT_FINISHES);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 4);
    assert_true(first(w, "redis")->done);
    world_free(w);
}

static void test_dependents_wait_for_completion(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[2] = {plain("redis", ON_EXIT_NEVER), world_spec("api", 1, "redis")};

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, specs, 2);
    world_pass(w, KITH_MIN);
    assert_false(world_logged(w, "start api", 0));
    world_trait(w, "redis", TRAIT_FINISHES);
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_free(w);
}

static void test_persistently_unhealthy_instance_is_restarted(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 1, NULL);

    spec.restart.unhealthy_ms = 20000;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 2 * KITH_SEC);
    world_sick(w, 0, "redis", true);
    world_until(w, world_healthy(w, 0, "redis") == 0, 10 * KITH_SEC);
    world_pass(w, 19 * KITH_SEC);
    assert_int_equal(starts(w, "start redis 0"), 1);
    /* And the new process is healthy. */
    world_until(w, starts(w, "start redis 0") == 2, 5 * KITH_SEC);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w, "start redis 0"), 2);
    assert_int_equal(world_healthy(w, 0, "redis"), 1);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_completed_instance_is_not_restarted),
        cmocka_unit_test(test_completed_instance_runs_again_on_request),
        cmocka_unit_test(test_failure_is_retried_if_configured),
        cmocka_unit_test(test_dependents_wait_for_completion),
        cmocka_unit_test(test_persistently_unhealthy_instance_is_restarted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
