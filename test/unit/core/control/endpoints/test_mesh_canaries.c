/* One host's verdict on a canary applies to all hosts. */
#include "core/control/endpoints/mesh_canaries.h"

#include "world.h"

#include "core/control/control_internal.h"
#include "test.h"

static struct world *world;
static struct arena mem;

/* A service whose trial gets 10 % at first. */
static int begin(void **state)
{
    (void)state;
    struct mesh_split share = {.tag = bytes_str("v2"), .ppm = 100000};
    struct service_spec api = world_spec("api", 0, NULL);

    world = world_new(2);
    api.mesh = (struct mesh_spec){
        .kind = MESH_KIND_HTTP, .traffic = &share, .traffic_n = 1, .promote_ms = 60000};
    world_apply(world, 0, &api, 1);
    assert_true(world_done(world));
    world_run(world, KITH_SEC);
    return 0;
}

static int end(void **state)
{
    (void)state;
    world_free(world);
    arena_deinit(&mem);
    return 0;
}

/* The mesh of this host says so, so often. */
static void say(unsigned host, struct mesh_info info, unsigned times)
{
    struct mesh_status status = {.services = &info, .services_n = 1};

    info.service = bytes_str("api");
    for (; times; times--) {
        struct node *n = &world->nodes[host];
        struct turn t = world_begin(n);

        mesh_canaries_tick(&n->control->context, &t, &status);
        world_finish(n, &t);
        world_run(world, KITH_SEC);
    }
}

/* Returns the mesh settings that the other host receives. */
static struct lookup_mesh told(void)
{
    struct catalog *c = &world->nodes[1].control->context.catalog;
    const struct service *s = catalog_find(c, bytes_str("api"));
    const struct service_spec *spec = target_spec(c, s);
    struct lookup_mesh ret = {.spec = spec->mesh};

    mesh_canaries_fill(&ret, world->nodes[1].state, s, spec, &mem);
    return ret;
}

static void test_failed_canary_gets_no_traffic_on_any_host(void **state)
{
    (void)state;
    assert_int_equal(told().withdrawn, 0);
    say(0, (struct mesh_info){.withdrawn_canaries = 1, .withdrawn = bytes_str("v2: 100 % errors")},
        1);
    assert_int_equal(told().withdrawn, 1);
    assert_true(bytes_equal_str(told().why, "v2: 100 % errors"));
    say(1, (struct mesh_info){.canary_healthy = true}, 200); /* where nobody asks for it any more */
    assert_int_equal(told().withdrawn, 1);
    assert_int_equal(told().spec.traffic[0].ppm, 100000);
    /* a different percentage restarts the canary */
    struct mesh_split share = {.tag = bytes_str("v2"), .ppm = 50000};
    struct service_spec api = world_spec("api", 0, NULL);

    api.mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .traffic = &share, .traffic_n = 1};
    world_apply(world, 0, &api, 1);
    assert_true(world_done(world));
    world_run(world, KITH_SEC);
    assert_int_equal(told().withdrawn, 0);
}

static void test_healthy_canary_gets_increasing_traffic(void **state)
{
    (void)state;
    static const uint32_t shares[] = {100000, 200000, 400000, 800000, 1000000};
    kith_time since_us = world->now_us;

    for (size_t i = 0; i < sizeof(shares) / sizeof(*shares); i++) {
        while (told().spec.traffic[0].ppm != shares[i]) {
            assert_int_equal(told().spec.traffic[0].ppm, shares[i - 1]);
            say(0, (struct mesh_info){.canary_healthy = true}, 1);
        }
        assert_true(i == 0 || world->now_us >= since_us + 60 * KITH_SEC);
        since_us = world->now_us;
    }
    say(1, (struct mesh_info){.withdrawn_canaries = 1}, 1);
    assert_int_equal(told().withdrawn, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_failed_canary_gets_no_traffic_on_any_host, begin, end),
        cmocka_unit_test_setup_teardown(test_healthy_canary_gets_increasing_traffic, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
