#include "world.h"

#include <string.h>

#include "core/control/control_internal.h"
#include "core/control/endpoints/discovery_mesh.h"
#include "test.h"

static struct world *shop(unsigned nodes)
{
    struct world *w = world_new(nodes);
    struct service_spec specs[] = {world_spec("redis", 1, NULL), world_spec("api", 3, "redis")};

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 3, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    return w;
}

/* Asserts a minimum number of healthy instances until the condition holds. */
#define until_with_at_least(w, least, service, condition)                                          \
    do {                                                                                           \
        kith_time until_us = (w)->now_us + 60 * KITH_SEC;                                          \
        while (!(condition) && (w)->now_us < until_us) {                                           \
            world_step(w);                                                                         \
            assert_true(world_running(w, service) >= (least));                                     \
        }                                                                                          \
        assert_true(condition);                                                                    \
    } while (0)

static bool all_have(struct world *w, const char *service, const char *env)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        for (struct process *p = w->nodes[k].processes; p; p = p->next) {
            if (p->running && strcmp(p->service, service) == 0 && !strstr(p->env, env))
                return false;
        }
    }
    return true;
}

static struct service_spec api_with(const char *mode)
{
    static struct pair env[2];
    struct service_spec spec = world_spec("api", 3, "redis");

    env[0] = spec.env[0];
    env[1] = (struct pair){.key = bytes_str("MODE"), .value = bytes_str(mode)};
    spec.env = env;
    spec.env_n = 2;
    return spec;
}

static void test_a_new_specification_is_rolled_out_one_at_a_time(void **state)
{
    (void)state;
    struct world *w = shop(3);
    struct service_spec spec = api_with("fast");

    world_apply(w, 1, &spec, 1);
    assert_true(world_done(w));
    until_with_at_least(w, 2, "api",
                        all_have(w, "api", "MODE=fast") && world_healthy(w, 0, "api") == 3);
    world_free(w);
}

static void test_change_that_does_not_affect_the_process_causes_no_restart(void **state)
{
    (void)state;
    struct world *w = shop(2);
    struct service_spec spec = world_spec("api", 3, "redis");
    size_t at = world_log_end(w);
    struct instance *i;

    spec.check.interval_ms = 500;
    spec.stop.drain_delay_ms = 2000;
    spec.count = 4;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 4, 5 * KITH_SEC);
    assert_false(world_logged(w, "end", at));
    i = service_first_instance(world_service(w, 0, "api"));
    assert_true(ulid_equal(instance_spec(i), &world_service(w, 0, "api")->row.spec));
    world_free(w);
}

/* A wrong check would fail everywhere at once. */
static void test_changed_check_is_tried_on_one_instance(void **state)
{
    (void)state;
    struct world *w = shop(3);
    struct service_spec spec = world_spec("api", 3, "redis");
    size_t at = world_log_end(w);

    spec.check.path = bytes_str("/missing");
    world_apply(w, 0, &spec, 1);
    for (kith_time until_us = w->now_us + 60 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(world_healthy(w, 0, "api") >= 2);
    assert_int_equal(world_healthy(w, 0, "api"), 2);
    world_until(w, world_healthy(w, 0, "api") == 3, 10 * KITH_MIN); /* the version is rolled back */
    spec.check.path = bytes_str("/other");
    world_apply(w, 0, &spec, 1);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "api"), 3);
    struct instance *i;
    INSTANCES_FOREACH (i, service_instances(world_service(w, 0, "api")))
        assert_true(ulid_equal(instance_spec(i), &world_service(w, 0, "api")->row.spec));
    assert_false(world_logged(w, "end api", at));
    world_free(w);
}

static void test_a_restart_goes_one_at_a_time(void **state)
{
    (void)state;
    struct world *w = shop(3);
    size_t at = world_log_end(w);

    world_change(w, 2, COMMAND_KIND_RESTART, "api", 0, false);
    until_with_at_least(w, 2, "api", world_logged(w, "start api 2", at));
    assert_true(world_logged(w, "start api 0", at) < world_logged(w, "end api 1", at));
    assert_true(world_logged(w, "start api 1", at) < world_logged(w, "end api 2", at));
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "api"), 3);
    world_free(w);
}

/* The host of one that is in this state; nodes_n: there is none. */
static unsigned host_with(struct world *w, enum instance_state state)
{
    struct instance *i;
    unsigned k = w->nodes_n;

    INSTANCES_FOREACH (i, service_instances(world_service(w, 0, "api"))) {
        if (i->state == state) {
            for (k = 0; !ulid_equal(&w->nodes[k].id, instance_node(i));)
                k++;
        }
    }
    return k;
}

/* One instance has just left lookups for its restart when another fails. */
static void test_restart_is_deferred_when_another_instance_fails(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("api", 3, NULL);

    spec.check.interval_ms = 100;
    spec.check.failure_threshold = 1;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 3, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_RESTART, "api", 0, false);
    world_until(w, host_with(w, INSTANCE_STATE_STOPPING) < 3, 5 * KITH_SEC);
    size_t log = world_log_end(w);
    unsigned ill = host_with(w, INSTANCE_STATE_RUNNING);

    w->nodes[ill].ails = "api";
    world_run(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "signal 15 api 0", log));
    w->nodes[ill].ails = NULL;
    world_until(w, world_logged(w, "signal 15 api 0", log), 30 * KITH_SEC);
    world_until(w, world_healthy(w, 0, "api") == 3, 30 * KITH_SEC);
    world_free(w);
}

/* A restart is not a new version, so there is no rollback. The remaining instances are not restarted. */
static void test_rolling_restart_halts_if_an_instance_does_not_recover(void **state)
{
    (void)state;
    struct world *w = shop(3);
    size_t at = world_log_end(w);
    unsigned first;

    world_change(w, 2, COMMAND_KIND_RESTART, "api", 0, false);
    world_until(w, world_logged(w, "start api 0", at), 5 * KITH_SEC);
    for (first = 0; !world_logged(
             w, (const char *[]){"start api 0@a", "start api 0@b", "start api 0@c"}[first], at);)
        first++;
    world_sick(w, first, "api", true);
    world_run(w, 600 * KITH_SEC);
    assert_false(world_logged(w, "end api 1", at));
    assert_false(world_logged(w, "end api 2", at));
    world_sick(w, first, "api", false);
    world_until(w, world_logged(w, "start api 2", at), 30 * KITH_SEC);
    world_free(w);
}

/* With a check it does not get healthy, without one it ends as soon as it has started. */
static void bad_version(uint32_t count, const char *mode, bool checked)
{
    struct world *w = world_new(5);
    struct service_spec spec = world_mode("api", count, "good");

    if (!checked)
        spec.check = (struct check_spec){0};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == count, 30 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    size_t at = world_log_end(w);
    kith_time until_us = w->now_us + 280 * KITH_SEC;

    spec = world_mode("api", count, mode);
    if (!checked)
        spec.check = (struct check_spec){0};
    world_apply(w, 1, &spec, 1);
    while (w->now_us < until_us) {
        world_step(w);
        assert_true(world_with(w, "api", "MODE=good") >= (count > 1 ? count - 1 : 1));
    }
    assert_true(world_logged(w, "start api", at));
    world_run(w, 60 * KITH_SEC);
    assert_int_equal(world_with(w, "api", "MODE=good"), count);
    assert_int_equal(world_healthy(w, 0, "api"), count);
    for (until_us = w->now_us + 600 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(world_with(w, "api", "MODE=") == world_with(w, "api", "MODE=good"));
    world_free(w);
}

static void test_bad_version_affects_only_one_instance(void **state)
{
    (void)state;
    static const uint32_t counts[] = {1, 3, 10};

    for (unsigned k = 0; k < 3; k++) {
        bad_version(counts[k], "sick", true);
        bad_version(counts[k], "crash", true);
        bad_version(counts[k], "crash", false);
    }
}

/* Nobody who looks it up finds none. */
static void the_only_one(unsigned hosts, bool checked)
{
    struct world *w = world_new(hosts);
    struct service_spec spec = world_mode("api", 1, "one");

    if (!checked)
        spec.check = (struct check_spec){0};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 10 * KITH_SEC);
    unsigned host = world_host_of(w, "api");

    world_run(w, 10 * KITH_SEC);
    spec.env = world_mode("api", 1, "two").env;
    world_apply(w, 0, &spec, 1);
    for (kith_time until_us = w->now_us + 20 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(service_count_serving(&w->nodes[0].control->context.catalog,
                                          world_service(w, 0, "api")) == 1);
    assert_int_equal(world_running(w, "api"), 1);
    assert_int_equal(world_with(w, "api", "MODE=two"), 1);
    assert_int_equal(world_host_of(w, "api"), host);
    assert_true(world_agree(w));
    world_free(w);
}

static void test_single_instance_stops_once_its_successor_is_healthy(void **state)
{
    (void)state;
    the_only_one(1, true);
    the_only_one(3, true);
    the_only_one(3, false);
}

static void test_single_instance_restarts_if_two_cannot_coexist(void **state)
{
    (void)state;
    static const struct port_spec fixed = {.name = {(const uint8_t *)"p", 1}, .port = 8080};
    struct world *w = world_new(1);
    struct service_spec spec = world_mode("api", 1, "one");

    spec.ports = &fixed;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 10 * KITH_SEC);
    spec.env = world_mode("api", 1, "two").env;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_with(w, "api", "MODE=two") == 1, 5 * KITH_SEC);
    assert_true(world_logged(w, "end api", 0) <
                world_logged(w, "start api", world_logged(w, "start api", 0)));
    world_free(w);
    /* the host has room for one */
    w = world_new(1);
    w->nodes[0].capacity.memory_bytes = 1000;
    world_crash(w, 0);
    world_restart(w, 0);
    spec = world_mode("api", 1, "one");
    spec.resources.memory_bytes = 600;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 10 * KITH_SEC);
    spec.env = world_mode("api", 1, "two").env;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_with(w, "api", "MODE=two") == 1, 10 * KITH_SEC);
    world_free(w);
}

/* Two of the new version fit on the host, but not one beside the old version's request. */
static void test_a_lowered_request_does_not_block_its_update(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_mode("api", 1, "one");

    w->nodes[0].capacity.memory_bytes = 1000;
    world_crash(w, 0);
    world_restart(w, 0);
    spec.resources.memory_bytes = 600;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 10 * KITH_SEC);
    spec.env = world_mode("api", 1, "two").env;
    spec.resources.memory_bytes = 450;
    world_apply(w, 0, &spec, 1);
    until_with_at_least(w, 1, "api", all_have(w, "api", "MODE=two"));
    world_free(w);
}

static void test_unhealthy_slot_does_not_block_the_rollout(void **state)
{
    (void)state;
    struct world *w = shop(3);
    unsigned sick = world_host_of(w, "api");
    struct service_spec spec = api_with("fast");

    world_sick(w, sick, "api", true);
    world_until(w, world_healthy(w, 0, "api") < 3, 10 * KITH_SEC);
    uint32_t left = world_healthy(w, 0, "api");

    world_apply(w, 1, &spec, 1);
    world_sick(w, sick, "api", true);
    until_with_at_least(w, left - 1, "api", world_with(w, "api", "MODE=fast") == 3);
    world_free(w);
}

static void test_endpoints_that_are_absent_for_a_moment_change_nothing(void **state)
{
    (void)state;
    struct world *w = shop(2);
    size_t at;

    at = world_log_end(w);
    world_trait(w, "redis", TRAIT_SICK);
    world_until(w, world_healthy(w, 0, "redis") == 0, 10 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    world_trait(w, "redis", 0);
    world_until(w, world_healthy(w, 0, "redis") == 1, 10 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "end", at));
    world_free(w);
}

static void with_on_change(enum on_change on_change, bool signalled)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("redis", 1, NULL), world_spec("api", 3, "redis")};

    specs[1].on_change = on_change;
    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 3, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    unsigned victim = world_host_of(w, "redis");
    size_t at = world_log_end(w);

    world_kill(w, victim);
    world_until(w, world_healthy(w, (victim + 1) % 3, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "end api", at));
    assert_int_equal(world_logged(w, "signal 1 api", at) != 0, signalled);
    world_free(w);
}

static void test_endpoint_change_can_send_a_signal_or_be_ignored(void **state)
{
    (void)state;
    with_on_change(ON_CHANGE_SIGNAL, true);
    with_on_change(ON_CHANGE_IGNORE, false);
}

static void test_dependent_of_several_replicas_starts_once(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("db", 3, NULL), world_spec("api", 1, "db")};

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "api") == 1, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_false(world_logged(w, "end api", 0));
    /* one of three goes: its users follow when that has lasted */
    world_change(w, 0, COMMAND_KIND_SCALE, "db", 2, false);
    world_until(w, world_logged(w, "end api", 0), 10 * KITH_SEC);
    world_free(w);
}

static struct world *replicas(struct service_spec *spec, uint32_t count, enum update_order order)
{
    struct world *w = world_new(3);

    *spec = world_mode("api", count, "one");
    spec->order = order;
    spec->stop.grace_ms = 10000;
    world_apply(w, 0, spec, 1);
    world_until(w, world_healthy(w, 0, "api") == count, 10 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    return w;
}

static void apply_mode(struct world *w, struct service_spec *spec, const char *mode)
{
    spec->env = world_mode("api", 1, mode).env;
    world_apply(w, 0, spec, 1);
}

static uint32_t serving(struct world *w)
{
    return service_count_serving(&w->nodes[0].control->context.catalog, world_service(w, 0, "api"));
}

static void test_replicas_start_before_they_stop(void **state)
{
    struct service_spec spec;
    struct world *w = replicas(&spec, 4, UPDATE_ORDER_DEFAULT);

    (void)state;
    apply_mode(w, &spec, "two");
    for (kith_time until_us = w->now_us + 30 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_int_equal(serving(w), 4);
    assert_int_equal(world_running(w, "api"), 4);
    assert_int_equal(world_with(w, "api", "MODE=two"), 4);
    world_free(w);
}

/* How many of six try a version that never gets healthy, and how many go on serving. */
static void try_in_parallel(enum update_order order, uint32_t parallelism, uint32_t trying,
                            uint32_t left)
{
    struct service_spec spec;
    struct world *w = replicas(&spec, 6, order);

    spec.parallelism = parallelism;
    apply_mode(w, &spec, "sick");
    for (kith_time until_us = w->now_us + 100 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(serving(w) >= left);
    assert_int_equal(world_with(w, "api", "MODE=sick"), trying);
    apply_mode(w, &spec, "two");
    world_until(w, world_with(w, "api", "MODE=two") == 6 && world_running(w, "api") == 6,
                60 * KITH_SEC);
    world_free(w);
}

static void test_parallelism_is_honoured(void **state)
{
    (void)state;
    try_in_parallel(UPDATE_ORDER_STOP_FIRST, 0, 1, 5);
    try_in_parallel(UPDATE_ORDER_STOP_FIRST, 2, 2, 4);
    try_in_parallel(UPDATE_ORDER_STOP_FIRST, 10000, 5, 1);
    try_in_parallel(UPDATE_ORDER_DEFAULT, 3, 3, 6);
    try_in_parallel(UPDATE_ORDER_DEFAULT, 10000, 6, 6);
}

static struct world *unchecked(struct service_spec *spec, const char *mode)
{
    struct world *w = world_new(3);

    *spec = world_mode("api", 2, mode);
    spec->check = (struct check_spec){0};
    spec->min_up_ms = 1000;
    world_apply(w, 0, spec, 1);
    world_run(w, 10 * KITH_SEC);
    return w;
}

static void test_a_successor_without_a_check_has_to_listen(void **state)
{
    struct service_spec spec;
    struct world *w = unchecked(&spec, "one");

    (void)state;
    apply_mode(w, &spec, "closed");
    world_run(w, 100 * KITH_SEC);
    assert_int_equal(world_with(w, "api", "MODE=one"), 2);
    assert_int_equal(world_with(w, "api", "MODE=closed"), 1);
    w->opened = true;
    world_until(w, world_with(w, "api", "MODE=closed") == 2 && world_running(w, "api") == 2,
                10 * KITH_SEC);
    world_free(w);
}

static void test_a_version_that_never_listens_is_rolled_back(void **state)
{
    struct service_spec spec;
    struct world *w = unchecked(&spec, "one");

    (void)state;
    spec.rollback_ms = 20000;
    apply_mode(w, &spec, "closed");
    world_until(w, world_with(w, "api", "MODE=closed") == 1, 5 * KITH_SEC);
    until_with_at_least(w, 2, "api", world_with(w, "api", "MODE=closed") == 0);
    assert_int_equal(world_with(w, "api", "MODE=one"), 2);
    world_free(w);
}

static void test_a_correction_replaces_a_version_that_never_listens(void **state)
{
    struct service_spec spec;
    struct world *w = unchecked(&spec, "one");

    (void)state;
    apply_mode(w, &spec, "closed");
    world_run(w, 20 * KITH_SEC);
    apply_mode(w, &spec, "two");
    world_until(w, world_with(w, "api", "MODE=two") == 2 && world_running(w, "api") == 2,
                20 * KITH_SEC);
    world_free(w);
}

static void test_a_restarted_daemon_still_waits_for_a_listener(void **state)
{
    (void)state;
    for (kith_time after_us = 500 * KITH_MS; after_us < KITH_MIN; after_us *= 20) {
        struct service_spec spec;
        struct world *w = unchecked(&spec, "one");

        apply_mode(w, &spec, "closed");
        world_until(w, world_with(w, "api", "MODE=closed") == 1, 5 * KITH_SEC);
        world_run(w, after_us);
        for (unsigned host = 0; host < 3; host++)
            world_restart(w, host);
        world_run(w, KITH_MIN);
        assert_int_equal(world_with(w, "api", "MODE=one"), 2);
        assert_int_equal(world_with(w, "api", "MODE=closed"), 1);
        apply_mode(w, &spec, "two");
        world_until(w, world_with(w, "api", "MODE=two") == 2 && world_running(w, "api") == 2,
                    KITH_MIN);
        world_free(w);
    }
}

static void test_a_service_that_never_listened_is_not_waited_for(void **state)
{
    struct service_spec spec;
    struct world *w = unchecked(&spec, "closed");

    (void)state;
    apply_mode(w, &spec, "closed too");
    world_until(w, world_with(w, "api", "MODE=closed too") == 2 && world_running(w, "api") == 2,
                10 * KITH_SEC);
    world_free(w);
}

/* Starts an update that routes requests to a second port, on which nothing listens. */
static struct world *reroute(struct service_spec *spec, bool checked, enum update_order order)
{
    static const struct port_spec ports[] = {{.name = {(const uint8_t *)"p", 1}},
                                             {.name = {(const uint8_t *)"q", 1}}};
    struct world *w = world_new(1);

    *spec = world_mode("api", 2, "old");
    if (!checked)
        spec->check = (struct check_spec){0};
    spec->mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .port = ports[0].name};
    spec->order = order;
    spec->rollback_ms = 100000;
    world_apply(w, 0, spec, 1);
    world_run(w, 20 * KITH_SEC);
    spec->ports = ports;
    spec->ports_n = 2;
    spec->mesh.port = ports[1].name;
    apply_mode(w, spec, "one port");
    world_run(w, 30 * KITH_SEC);
    return w;
}

static void test_a_newly_routed_port_has_to_accept_connections(void **state)
{
    (void)state;
    for (unsigned checked = 0; checked < 2; checked++) {
        struct service_spec spec;
        struct world *w = reroute(&spec, checked, UPDATE_ORDER_DEFAULT);

        world_restart(w, 0);
        world_run(w, 30 * KITH_SEC);
        assert_int_equal(world_with(w, "api", "MODE=old"), 2);
        apply_mode(w, &spec, "one port again");
        world_run(w, 30 * KITH_SEC);
        assert_int_equal(world_with(w, "api", "MODE=old"), 2);
        w->opened = true;
        world_until(
            w, world_with(w, "api", "MODE=one port again") == 2 && world_running(w, "api") == 2,
            30 * KITH_SEC);
        world_free(w);
    }
}

static void test_a_restarted_daemon_knows_the_previous_port(void **state)
{
    struct service_spec spec;
    struct world *w = reroute(&spec, /* checked= */ true, UPDATE_ORDER_DEFAULT);
    struct lookup_service api = {.name = spec.name};
    struct effect_lookup published = {.services = &api, .services_n = 1};

    (void)state;
    world_restart(w, 0);
    struct turn t = world_begin(w->nodes);

    discovery_mesh_fill(&w->nodes->control->endpoints, &w->nodes->control->context, &t, &published,
                        &w->kept);
    assert_true(bytes_equal_str(published.mesh[0].spec.port, "p"));
    assert_int_equal(published.mesh[0].other_ports_n, 1);
    assert_true(bytes_equal_str(published.mesh[0].other_ports[0].port_name, "q"));
    world_finish(w->nodes, &t);
    world_free(w);
}

static void test_a_site_has_to_keep_listening_on_its_port(void **state)
{
    static const struct {
        const char *host;
        uint32_t rollback_ms, updated;
    } cases[] = {{"shop.example", 20000, 0}, {"shop.example", UINT32_MAX, 2}, {"", 20000, 2}};

    (void)state;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        struct world *w = world_new(1);
        struct service_spec spec = world_mode("api", 2, "old");

        spec.mesh = (struct mesh_spec){
            .kind = MESH_KIND_HTTP, .port = spec.ports[0].name, .host = bytes_str(cases[k].host)};
        spec.rollback_ms = cases[k].rollback_ms;
        world_apply(w, 0, &spec, 1);
        world_run(w, 20 * KITH_SEC);
        apply_mode(w, &spec, "closed");
        world_run(w, KITH_MIN);
        assert_int_equal(world_with(w, "api", "MODE=closed"), cases[k].updated);
        assert_int_equal(world_healthy(w, 0, "api"), 2);
        world_free(w);
    }
}

static void test_a_version_with_a_wrong_port_is_rolled_back(void **state)
{
    (void)state;
    for (enum update_order order = UPDATE_ORDER_DEFAULT; order <= UPDATE_ORDER_STOP_FIRST;
         order++) {
        struct service_spec spec;
        struct world *w = reroute(&spec, /* checked= */ true, order);

        assert_int_equal(world_with(w, "api", "MODE=one port"), 1);
        world_run(w, 100 * KITH_SEC);
        assert_int_equal(world_with(w, "api", "MODE=old"), 2);
        assert_int_equal(world_with(w, "api", "MODE=one port"), 0);
        assert_int_equal(world_healthy(w, 0, "api"), 2);
        world_free(w);
    }
}

static void test_the_last_healthy_one_waits_for_a_healthy_version(void **state)
{
    struct service_spec spec;
    struct world *w = replicas(&spec, 2, UPDATE_ORDER_STOP_FIRST);

    (void)state;
    apply_mode(w, &spec, "sick");
    world_run(w, 10 * KITH_SEC);
    apply_mode(w, &spec, "sick again");
    for (kith_time until_us = w->now_us + 200 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_int_equal(serving(w), 1);
    assert_int_equal(world_with(w, "api", "MODE=sick again"), 1);
    world_free(w);
}

/* A slot can lack an instance for many reasons, so only the text about that slot may give advice on capacity. */
static void test_the_wait_for_a_second_instance_blames_no_shortage(void **state)
{
    struct service_spec spec = world_mode("api", 2, "one");
    struct world *w = world_new(1);

    (void)state;
    spec.distinct_hosts = true;
    world_apply(w, 0, &spec, 1);
    world_run(w, 20 * KITH_SEC);
    apply_mode(w, &spec, "two");
    world_run(w, 20 * KITH_SEC);
    const struct rollout *r =
        world_question(w, 0, WIRE_GET_ROLLOUT, &(struct get_rollout){bytes_str("api")});
    const char *reason = arena_str(&w->kept, r->waiting_for);

    assert_non_null(strstr(reason, "add a host"));
    assert_non_null(strstr(reason, "the last healthy instance keeps running"));
    assert_null(strstr(reason, "capacity"));
    world_free(w);
}

/* The seconds from a new version to the first stop signal, when requests take so long. */
static kith_time seconds_to_signal(enum update_order order, kith_time busy_s)
{
    struct service_spec spec;
    struct world *w = replicas(&spec, 2, order);
    kith_time began_us = w->now_us;
    size_t at = world_log_end(w);

    w->busy_until_us = began_us + busy_s * KITH_SEC;
    apply_mode(w, &spec, "two");
    world_until(w, world_logged(w, "signal 15 api", at), 60 * KITH_SEC);
    kith_time took_s = (w->now_us - began_us) / KITH_SEC;

    world_free(w);
    return took_s;
}

static void test_requests_are_waited_for_up_to_the_grace_period(void **state)
{
    (void)state;
    for (enum update_order order = UPDATE_ORDER_DEFAULT; order <= UPDATE_ORDER_STOP_FIRST;
         order++) {
        assert_int_equal(seconds_to_signal(order, 0), 1);
        assert_int_equal(seconds_to_signal(order, 6), 6);
        assert_int_equal(seconds_to_signal(order, 1000), 11);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_specification_is_rolled_out_one_at_a_time),
        cmocka_unit_test(test_change_that_does_not_affect_the_process_causes_no_restart),
        cmocka_unit_test(test_changed_check_is_tried_on_one_instance),
        cmocka_unit_test(test_a_restart_goes_one_at_a_time),
        cmocka_unit_test(test_restart_is_deferred_when_another_instance_fails),
        cmocka_unit_test(test_rolling_restart_halts_if_an_instance_does_not_recover),
        cmocka_unit_test(test_bad_version_affects_only_one_instance),
        cmocka_unit_test(test_single_instance_stops_once_its_successor_is_healthy),
        cmocka_unit_test(test_single_instance_restarts_if_two_cannot_coexist),
        cmocka_unit_test(test_a_lowered_request_does_not_block_its_update),
        cmocka_unit_test(test_unhealthy_slot_does_not_block_the_rollout),
        cmocka_unit_test(test_endpoints_that_are_absent_for_a_moment_change_nothing),
        cmocka_unit_test(test_endpoint_change_can_send_a_signal_or_be_ignored),
        cmocka_unit_test(test_dependent_of_several_replicas_starts_once),
        cmocka_unit_test(test_replicas_start_before_they_stop),
        cmocka_unit_test(test_parallelism_is_honoured),
        cmocka_unit_test(test_a_successor_without_a_check_has_to_listen),
        cmocka_unit_test(test_a_version_that_never_listens_is_rolled_back),
        cmocka_unit_test(test_a_correction_replaces_a_version_that_never_listens),
        cmocka_unit_test(test_a_restarted_daemon_still_waits_for_a_listener),
        cmocka_unit_test(test_a_service_that_never_listened_is_not_waited_for),
        cmocka_unit_test(test_a_newly_routed_port_has_to_accept_connections),
        cmocka_unit_test(test_a_restarted_daemon_knows_the_previous_port),
        cmocka_unit_test(test_a_site_has_to_keep_listening_on_its_port),
        cmocka_unit_test(test_a_version_with_a_wrong_port_is_rolled_back),
        cmocka_unit_test(test_the_last_healthy_one_waits_for_a_healthy_version),
        cmocka_unit_test(test_the_wait_for_a_second_instance_blames_no_shortage),
        cmocka_unit_test(test_requests_are_waited_for_up_to_the_grace_period),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
