#include "core/control/bus/bus_service.h"
#include "core/control/bus/bus_start.h"
#include "core/control/services/bus.h"

#include "world.h"

#include "test.h"
#include <string.h>

static void start(struct world *w, unsigned hosts)
{
    for (unsigned k = 0; k < hosts; k++) {
        w->nodes[k].carries = true;
        world_crash(w, k);
        world_run(w, KITH_SEC);
        world_restart(w, k);
        world_run(w, 5 * KITH_SEC);
    }
}

static void pass(struct world *w, int seconds)
{
    for (int s = 0; s < seconds; s++) {
        world_pass(w, KITH_SEC);
        for (unsigned k = 0; k < w->nodes_n; k++) {
            if (!w->nodes[k].up)
                continue;
            struct turn t = world_begin(&w->nodes[k]);

            control_on_sample(w->nodes[k].control, &t);
            world_finish(&w->nodes[k], &t);
        }
    }
}

static uint32_t servers(struct world *w)
{
    const struct service *s =
        catalog_find(&w->nodes[0].control->context.catalog, bytes_str(BUS_SERVICE));

    return s ? s->count.count : 0;
}

static void test_bus_has_one_or_three_servers(void **state)
{
    static const unsigned hosts[] = {0, 1, 2, 3, 4}, expected[] = {0, 1, 1, 3, 3};

    (void)state;
    for (unsigned k = 0; k < 5; k++) {
        struct world *w = world_new(4);

        start(w, hosts[k]);
        pass(w, 3);
        assert_int_equal(servers(w), 0); /* more hosts may be about to join */
        pass(w, 12);
        assert_int_equal(servers(w), expected[k]);
        assert_int_equal(world_healthy(w, 0, BUS_SERVICE), expected[k]);
        world_free(w);
    }
}

/* An operator may have changed the service on purpose. */
static void test_existing_bus_service_is_left_unchanged(void **state)
{
    struct service_spec own = world_spec(BUS_SERVICE, 1, NULL);

    (void)state;
    struct world *w = world_new(3);

    world_apply(w, 0, &own, 1);
    start(w, 3);
    pass(w, 20);
    assert_int_equal(servers(w), 1);
    world_free(w);
}

static void test_own_service_with_the_name_of_the_gateway_is_kept(void **state)
{
    struct service_spec own = world_spec(BUS_GATEWAY, 1, NULL);

    (void)state;
    struct world *w = world_new(1);

    world_apply(w, 0, &own, 1);
    pass(w, 40);
    assert_int_equal(world_healthy(w, 0, BUS_GATEWAY), 1);
    world_free(w);
}

static uint32_t ports(struct world *w)
{
    const struct catalog *c = &w->nodes[0].control->context.catalog;

    return target_spec(c, catalog_find(c, bytes_str(BUS_SERVICE)))->ports_n;
}

/* MQTT and WebSocket are closed until a host asks for them, and again when none does any more. */
static void test_listeners_open_when_a_host_requests_them(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    start(w, 1);
    pass(w, 15);
    assert_int_equal(ports(w), 3);
    w->nodes[0].doors = "mqtt,websocket,later";
    start(w, 1);
    pass(w, 30);
    assert_int_equal(ports(w), 5);
    assert_int_equal(world_healthy(w, 0, BUS_SERVICE), 1);
    w->nodes[0].doors = "websocket";
    start(w, 1);
    pass(w, 30);
    assert_int_equal(ports(w), 4);
    w->nodes[0].doors = NULL;
    start(w, 1);
    pass(w, 30);
    assert_int_equal(ports(w), 3);
    world_free(w);
}

/* A host's request for a listener still applies while that host is down. */
static void test_lost_host_closes_no_listener(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    w->nodes[1].doors = "mqtt";
    start(w, 3);
    pass(w, 15);
    assert_int_equal(ports(w), 4);
    world_crash(w, 1);
    pass(w, 60);
    assert_int_equal(ports(w), 4);
    world_free(w);
}

static void test_bus_waits_until_all_hosts_support_it(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    w->nodes[1].older = FEATURE_LEVEL - FEATURE_BUS + 1;
    world_crash(w, 1);
    world_restart(w, 1);
    start(w, 1);
    pass(w, 30);
    assert_int_equal(servers(w), 0);
    assert_int_equal(w->nodes[0].control->context.counters.commands_rejected, 0);
    w->nodes[1].older = 0;
    world_crash(w, 1);
    world_restart(w, 1);
    pass(w, 30);
    assert_int_equal(servers(w), 1);
    world_free(w);
}

/* A server that started standalone would acknowledge messages that the group never receives. */
static void test_new_servers_start_as_a_group_of_three(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec three;

    start(w, 1);
    pass(w, 30);
    start(w, 3);
    pass(w, 30);
    assert_int_equal(servers(w), 1);
    /* No server becomes healthy, so only the first slot would be updated. */
    world_trait(w, BUS_SERVICE, TRAIT_MUTE);
    bus_service_fill(&three, BUS_SERVERS, /* variant= */ 0);
    world_apply(w, 0, &three, 1);
    pass(w, 5);
    const struct service *s = world_service(w, 0, BUS_SERVICE);
    const struct instance *i;

    assert_int_equal(world_running(w, BUS_SERVICE), 3);
    INSTANCES_FOREACH (i, service_instances(s)) {
        struct slot slot = instance_slot(i);

        assert_true(slot_number(&slot) == 0 || ulid_equal(instance_spec(i), &s->row.spec));
    }
    world_free(w);
}

static bool restart_warns(struct world *w, const char *slot)
{
    struct change request = {
        .kind = COMMAND_KIND_RESTART, .service = bytes_str(BUS_SERVICE), .slot = bytes_str(slot)};
    struct buf payload = {0};
    struct arena mem = {0};
    struct changed response;
    struct wire_error err;

    change_encode(&payload, &request);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
    world_until(w, w->reply_kind, KITH_SEC);
    bool warns = world_done(w) &&
                 changed_decode(&response, buf_bytes(&w->reply), &mem, &err) == 0 &&
                 strstr(arena_str(&mem, response.text), "the message bus stops");

    arena_deinit(&mem);
    buf_deinit(&payload);
    pass(w, 30);
    return warns;
}

static void test_a_restart_that_costs_the_majority_warns(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    start(w, 3);
    pass(w, 15);
    assert_false(restart_warns(w, "0"));
    assert_false(restart_warns(w, ""));
    world_power_off(w, 2);
    pass(w, 30);
    assert_int_equal(restart_warns(w, "0") + restart_warns(w, "1") + restart_warns(w, "2"), 2);
    assert_true(restart_warns(w, ""));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bus_has_one_or_three_servers),
        cmocka_unit_test(test_existing_bus_service_is_left_unchanged),
        cmocka_unit_test(test_own_service_with_the_name_of_the_gateway_is_kept),
        cmocka_unit_test(test_listeners_open_when_a_host_requests_them),
        cmocka_unit_test(test_lost_host_closes_no_listener),
        cmocka_unit_test(test_bus_waits_until_all_hosts_support_it),
        cmocka_unit_test(test_new_servers_start_as_a_group_of_three),
        cmocka_unit_test(test_a_restart_that_costs_the_majority_warns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
