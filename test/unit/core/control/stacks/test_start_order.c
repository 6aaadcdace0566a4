#include "core/control/stacks/start_order.h"

#include "core/control/network/attachment.h"
#include "core/wire/gen/graph.h"
#include "lib/base/name_syntax.h"
#include "world.h"

#include "test.h"

#define SOON (20 * KITH_SEC)

static struct service_spec in_shop(struct world *w, const char *name, const char *mode)
{
    struct service_spec spec = world_mode(name, 1, mode);

    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str(name)};
    spec.name = stack_full_name(&w->kept, spec.stack.name, spec.stack.service);
    return spec;
}

static void apply(struct world *w, const char *db_mode, const char *app_mode, bool optional)
{
    struct start_dependency db = {bytes_str("shop-db"), START_CONDITION_HEALTHY, optional};
    struct service_spec specs[] = {in_shop(w, "db", db_mode), in_shop(w, "app", app_mode)};

    specs[0].rollback_ms = UINT32_MAX;
    specs[1].on_exit = ON_EXIT_NEVER;
    specs[1].depends_on = &db;
    specs[1].depends_on_n = 1;
    world_apply(w, 0, specs, 2);
    assert_true(world_done(w));
}

static struct world *running_shop(unsigned hosts)
{
    struct world *w = world_new(hosts);

    apply(w, "one", "one", /* optional= */ false);
    world_until(w, world_healthy(w, 0, "shop-app") == 1, SOON);
    world_pass(w, SOON);
    return w;
}

static void make_db_unhealthy(struct world *w)
{
    world_trait(w, "shop-db", TRAIT_SICK);
    world_until(w, world_healthy(w, 0, "shop-db") == 0, SOON);
}

static void a_first_start_waits_without_limit(void **state)
{
    struct world *w = world_new(2);

    (void)state;
    apply(w, "sick", "one", /* optional= */ false);
    world_pass(w, 3 * START_ORDER_BOOT_WAIT);
    assert_int_equal(world_running(w, "shop-app"), 0);
    apply(w, "one", "one", /* optional= */ false);
    world_until(w, world_healthy(w, 0, "shop-app") == 1, SOON);
    world_free(w);
}

static void an_update_waits_while_the_old_version_runs(void **state)
{
    struct world *w = running_shop(2);

    (void)state;
    apply(w, "sick", "two", /* optional= */ false);
    world_pass(w, 10 * KITH_MIN);
    assert_int_equal(world_with(w, "shop-app", "MODE=one"), 1);
    assert_int_equal(world_with(w, "shop-app", "MODE=two"), 0);
    apply(w, "two", "two", /* optional= */ false);
    world_until(w, world_with(w, "shop-app", "MODE=two") == 1 && world_running(w, "shop-app") == 1,
                SOON);
    world_free(w);
}

static void an_optional_dependency_may_be_stopped(void **state)
{
    struct world *w = running_shop(2);

    (void)state;
    world_change(w, 0, COMMAND_KIND_STOP, "shop-db", 0, /* cascade= */ false);
    assert_true(world_done(w));
    apply(w, "one", "two", /* optional= */ true);
    world_until(w, world_with(w, "shop-app", "MODE=two") == 1, SOON);
    world_free(w);
}

static void a_failover_does_not_wait(void **state)
{
    struct world *w = running_shop(3);

    (void)state;
    make_db_unhealthy(w);
    world_power_off(w, world_host_of(w, "shop-app"));
    world_until(w, world_running(w, "shop-app") == 1, SOON);
    world_free(w);
}

/* It also shows that a service without a restart policy comes back. */
static void a_cold_start_waits_for_a_while(void **state)
{
    struct world *w = running_shop(1);

    (void)state;
    make_db_unhealthy(w);
    world_power_off(w, 0);
    world_restart_empty(w, 0);
    world_pass(w, START_ORDER_BOOT_WAIT / 2);
    assert_int_equal(world_running(w, "shop-db"), 1);
    assert_int_equal(world_running(w, "shop-app"), 0);
    world_until(w, world_running(w, "shop-app") == 1, START_ORDER_BOOT_WAIT);
    world_free(w);
}

static void a_version_that_exits_with_an_error_is_rolled_back(void **state)
{
    struct world *w = running_shop(2);

    (void)state;
    apply(w, "one", "crash", /* optional= */ false);
    world_pass(w, SOON);
    const struct service *app = world_service(w, 0, "shop-app");
    struct ulid applied = service_applied_version(app);

    assert_false(ulid_equal(&applied, &app->row.spec));
    assert_int_equal(world_with(w, "shop-app", "MODE=one"), 1);
    world_free(w);
}

static void only_a_new_singleton_stops_first(void **state)
{
    struct world *w = world_new(1);
    struct service_spec specs[] = {in_shop(w, "old", "one"), in_shop(w, "new", "one")};

    (void)state;
    world_apply(w, 0, specs, 1); /* without an image it gets the defaults of version 0.3.0 */
    specs[0].container.image = specs[1].container.image = bytes_str("cron");
    specs[0].stack.singleton = specs[1].stack.singleton = true;
    world_apply(w, 0, specs, 2);
    assert_true(world_done(w));
    const struct catalog *c = &w->nodes[0].control->context.catalog;

    assert_int_equal(target_spec(c, world_service(w, 0, "shop-old"))->order, UPDATE_ORDER_DEFAULT);
    assert_int_equal(target_spec(c, world_service(w, 0, "shop-new"))->order,
                     UPDATE_ORDER_STOP_FIRST);
    world_free(w);
}

static void an_old_service_stays_as_it_is_without_ipv6(void **state)
{
    struct world *w = world_new(1);
    struct service_spec spec = in_shop(w, "old", "one");
    struct published_port port = {.container_port = 80, .port = 8080};

    (void)state;
    world_apply(w, 0, &spec, 1);
    spec.container.image = bytes_str("web");
    spec.network =
        (struct network_spec){.mode = NETWORK_MODE_PRIVATE, .publish = &port, .publish_n = 1};
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    const struct service *s = world_service(w, 0, "shop-old");
    struct ulid version = s->row.spec;

    assert_false(spec_uses_ipv6(target_spec(&w->nodes[0].control->context.catalog, s)));
    port.address = bytes_str("0.0.0.0");
    spec.network.no_ipv6 = true;
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    assert_true(ulid_equal(&world_service(w, 0, "shop-old")->row.spec, &version));
    world_free(w);
}

static void graph_impact_and_score_know_the_dependency(void **state)
{
    struct world *w = running_shop(1);
    const struct service_graph *g = world_question(w, 0, WIRE_GET_GRAPH, &(struct get_graph){0});

    (void)state;
    assert_true(g->edges_n == 1 && g->edges->start_only &&
                bytes_equal_str(g->edges->to, "shop-db"));
    for (uint32_t k = 0; k < g->nodes_n; k++)
        assert_int_equal(g->nodes[k].layer, bytes_equal_str(g->nodes[k].name, "shop-app"));
    const struct impact_list *impact =
        world_question(w, 0, WIRE_GET_IMPACT, &(struct get_impact){.name = bytes_str("shop-db")});

    assert_true(impact->services_n == 2 && impact->services[1].effect == IMPACT_EFFECT_DEGRADES);
    make_db_unhealthy(w);
    const struct health_report *health = world_question(
        w, 0, WIRE_GET_HEALTH, &(struct get_health){.subject = bytes_str("shop-app")});

    assert_true(
        bytes_equal_str(health->parts[2].why, "it depends on shop-db, which is not serving"));
    world_free(w);
}

static void a_cold_start_waits_for_a_host_that_boots_late(void **state)
{
    struct world *w = running_shop(2);
    unsigned app = world_host_of(w, "shop-app"), db = world_host_of(w, "shop-db");

    (void)state;
    assert_int_not_equal(app, db);
    world_crash(w, app); /* so that it does not learn of the other failure */
    world_power_off(w, db);
    world_restart_empty(w, app);
    world_pass(w, SOON);
    assert_int_equal(world_running(w, "shop-app"), 0);
    world_restart_empty(w, db);
    world_until(w, world_running(w, "shop-app") == 1, SOON);
    assert_int_equal(world_healthy(w, db, "shop-db"), 1);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_first_start_waits_without_limit),
        cmocka_unit_test(a_cold_start_waits_for_a_host_that_boots_late),
        cmocka_unit_test(graph_impact_and_score_know_the_dependency),
        cmocka_unit_test(only_a_new_singleton_stops_first),
        cmocka_unit_test(an_old_service_stays_as_it_is_without_ipv6),
        cmocka_unit_test(an_update_waits_while_the_old_version_runs),
        cmocka_unit_test(an_optional_dependency_may_be_stopped),
        cmocka_unit_test(a_failover_does_not_wait),
        cmocka_unit_test(a_cold_start_waits_for_a_while),
        cmocka_unit_test(a_version_that_exits_with_an_error_is_rolled_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
