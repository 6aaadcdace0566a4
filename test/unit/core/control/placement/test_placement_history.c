#include "core/control/placement/placement_history.h"

#include "world.h"

#include <string.h>

#include "test.h"

/* Whether any placement of the service gives this reason. */
static bool some_says(struct world *w, const char *service, const char *part)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(world_service(w, 0, service)))
    {
        for (uint32_t k = 0; k < p->row.reasons_n; k++) {
            if (memmem(p->row.reasons[k].data, p->row.reasons[k].len, part, strlen(part)))
                return true;
        }
    }
    return false;
}

static void test_the_cheapest_is_filled_first(void **state)
{
    (void)state;
    static const char *const costs[] = {"2.5", NULL, "0.30"};
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("batch", 4, NULL);

    for (unsigned k = 0; k < 3; k++) {
        w->nodes[k].cost = costs[k];
        world_crash(w, k);
        world_run(w, KITH_SEC);
        world_restart(w, k);
        world_run(w, 5 * KITH_SEC);
    }
    spec.strategy = STRATEGY_CHEAP;
    spec.resources = (struct resources){.memory_bytes = 300}; /* three fit on a host */
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "batch") == 4, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, 2, "batch"), 3);
    assert_int_equal(world_running_on(w, 0, "batch"), 1);
    assert_true(some_says(w, "batch", "it costs 0.300000"));
    world_free(w);
}

/* One host cannot start the service. The first slots each try that host, and later ones avoid it. */
static void test_host_that_often_refused_is_tried_last(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("web", 9, NULL);
    uint32_t tried = 0;

    w->nodes[2].lacks = "web";
    spec.strategy = STRATEGY_ADAPTIVE;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 9, 30 * KITH_SEC);
    assert_true(some_says(w, "web", "too little history"));
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 15, false);
    world_until(w, world_healthy(w, 0, "web") == 15, 30 * KITH_SEC);
    for (unsigned k = 0; k < 3; k++) /* on every possible coordinator */
        tried += world_running_on(w, k, "web");
    assert_int_equal(tried, 15);
    assert_int_equal(world_running_on(w, 2, "web"), 0);
    assert_true(some_says(w, "web", "starts there failed"));
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(world_service(w, 0, "web")))
    {
        uint32_t number = slot_number(&p->slot);

        assert_true(number < 9 || p->epoch == 1); /* it was not asked again */
    }
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_cheapest_is_filled_first),
        cmocka_unit_test(test_host_that_often_refused_is_tried_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
