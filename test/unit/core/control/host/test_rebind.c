#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

/* One service on one host. Its processes receive ${addr}, and `at` decides whether they listen only there. */
static struct service_spec told(const char *at)
{
    static struct pair env;
    struct service_spec spec = world_spec("redis", 1, NULL);

    env = (struct pair){.key = bytes_str(at), .value = bytes_str("${addr}")};
    spec.env = &env;
    spec.env_n = 1;
    return spec;
}

static void move(struct world *w, const char *host)
{
    world_crash(w, 0);
    snprintf(w->nodes[0].host, sizeof(w->nodes[0].host), "%s", host);
    world_restart(w, 0);
}

static struct world *running_at(const char *host, const struct service_spec *spec)
{
    struct world *w = world_new(1);

    move(w, host);
    world_apply(w, 0, spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    return w;
}

static const struct instance_row *redis(struct world *w)
{
    return world_says(w, service_first_instance(world_service(w, 0, "redis")));
}

static bool is_at(struct world *w, const char *addr)
{
    return bytes_equal_str(redis(w)->addr, addr);
}

static void test_wildcard_listener_keeps_running_at_the_new_address(void **state)
{
    (void)state;
    struct service_spec specs[] = {world_spec("redis", 1, NULL), told("ELSE")};

    for (unsigned k = 0; k < 2;
         k++) { /* never told an address; told one, which it does not listen at alone */
        struct world *w = running_at("10.0.0.5", &specs[k]);
        size_t at = world_log_end(w);

        move(w, "10.0.0.9");
        world_run(w, 20 * KITH_SEC);
        assert_true(is_at(w, "10.0.0.9"));
        assert_int_equal(world_healthy(w, 0, "redis"), 1);
        assert_int_equal(redis(w)->restarts, 0);
        assert_false(world_logged(w, "signal", at));
        assert_false(world_logged(w, "failing redis", at));
        world_free(w);
    }
}

static void test_instance_whose_address_is_gone_restarts_immediately(void **state)
{
    (void)state;
    struct service_spec spec = told("AT");

    spec.on_change = ON_CHANGE_IGNORE; /* it serves nobody: there is nothing to spare */
    struct world *w = running_at("10.0.0.5", &spec);
    size_t at = world_log_end(w);

    move(w, "10.0.0.9");
    world_until(w, world_logged(w, "start redis", at), 2 * KITH_SEC);
    world_until(w, world_healthy(w, 0, "redis") == 1, KITH_SEC);
    assert_true(is_at(w, "10.0.0.9"));
    assert_string_equal(w->nodes[0].processes->at, "10.0.0.9");
    world_free(w);
}

static void test_instance_is_advertised_at_its_old_address_while_valid(void **state)
{
    (void)state;
    struct service_spec spec = told("AT");

    spec.on_change = ON_CHANGE_IGNORE;
    struct world *w = running_at("127.0.0.5", &spec);
    size_t at = world_log_end(w);

    move(w, "10.0.0.9");
    world_run(w, 20 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "redis"), 1);
    assert_true(is_at(w, "127.0.0.5"));
    assert_false(world_logged(w, "signal", at));

    move(w, "10.0.0.9"); /* and is after another restart of the daemon */
    world_run(w, 5 * KITH_SEC);
    assert_true(is_at(w, "127.0.0.5"));
    move(w, "127.0.0.5"); /* back where it was */
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(redis(w)->restarts, 0);
    world_free(w);

    spec.on_change = ON_CHANGE_RESTART;
    w = running_at("127.0.0.5", &spec);
    move(w, "10.0.0.9");
    world_until(w, is_at(w, "10.0.0.9") && world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_free(w);
}

/* Two hosts switch to a second network while they stay attached to the old one. */
static void test_instances_on_old_addresses_restart_one_at_a_time(void **state)
{
    (void)state;
    struct service_spec spec = told("AT");
    struct world *w = world_new(2);

    spec.count = 2;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 2, 5 * KITH_SEC);
    size_t at = world_log_end(w);

    for (unsigned k = 0; k < 2; k++) {
        world_crash(w, k);
        snprintf(w->nodes[k].host, sizeof(w->nodes[k].host), "10.0.0.%u", k + 1);
    }
    world_restart(w, 0);
    world_restart(w, 1);
    kith_time until_us = w->now_us + 20 * KITH_SEC;

    while (w->now_us < until_us) {
        world_step(w);
        assert_true(world_running(w, "redis") >= 1);
    }
    assert_int_equal(world_healthy(w, 0, "redis"), 2);
    assert_true(world_logged(w, "start redis 0", at));
    assert_true(world_logged(w, "start redis 1", at));
    for (unsigned k = 0; k < 2; k++)
        assert_string_equal(w->nodes[k].processes->at, w->nodes[k].host);
    world_free(w);
}

static void test_bound_and_advertised_addresses_differ_behind_nat(void **state)
{
    (void)state;
    struct service_spec spec = told("AT");
    struct world *w = world_new(1);
    size_t at;

    snprintf(w->nodes[0].bind, sizeof(w->nodes[0].bind), "10.0.0.5");
    move(w, "203.0.113.7");
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    assert_true(is_at(w, "203.0.113.7"));
    assert_true(bytes_equal_str(redis(w)->bind_addr, "10.0.0.5"));
    assert_string_equal(w->nodes[0].processes->at, "10.0.0.5");

    at = world_log_end(w);
    move(w, "203.0.113.8"); /* the router's address changed, the host's did not */
    world_run(w, 5 * KITH_SEC);
    assert_true(is_at(w, "203.0.113.8"));
    assert_false(world_logged(w, "signal", at));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wildcard_listener_keeps_running_at_the_new_address),
        cmocka_unit_test(test_instance_whose_address_is_gone_restarts_immediately),
        cmocka_unit_test(test_instance_is_advertised_at_its_old_address_while_valid),
        cmocka_unit_test(test_instances_on_old_addresses_restart_one_at_a_time),
        cmocka_unit_test(test_bound_and_advertised_addresses_differ_behind_nat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
