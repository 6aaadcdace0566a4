#include "core/control/placement/preempt.h"

#include "core/control/placement/what_if.h"

#include "world.h"

#include <string.h>

#include "test.h"

static struct preempt_candidate one(uint32_t priority, uint64_t cpu, uint64_t memory)
{
    return (struct preempt_candidate){.id = {{(uint8_t)cpu}},
                                      .priority = priority,
                                      .uses = {.cpu_millis = cpu, .memory_bytes = memory}};
}

static void test_fewest_and_lowest_priority_victims_are_chosen(void **state)
{
    (void)state;
    struct preempt_candidate all[] = {one(3, 50, 0), one(1, 10, 0), one(1, 30, 0), one(2, 30, 0),
                                      one(0, 0, 99)};
    struct resources lack = {.cpu_millis = 60};

    /* The two that use 30 suffice, so the one that uses 10 is spared. */
    assert_int_equal(preempt_choose(all, 5, &lack), 2);
    for (unsigned k = 0; k < 5; k++)
        assert_int_equal(all[k].chosen, all[k].uses.cpu_millis == 30);
    lack.cpu_millis = 121;
    assert_int_equal(preempt_choose(all, 5, &lack), 0);
    struct preempt_candidate many[8];

    for (unsigned k = 0; k < 8; k++)
        many[k] = one(0, 10, 0);
    lack.cpu_millis = 80;
    assert_int_equal(preempt_choose(many, 8, &lack), 0); /* too many for one */
}

static struct service_spec claims(const char *name, uint32_t count, uint64_t cpu, uint32_t priority)
{
    struct service_spec spec = world_spec(name, count, NULL);

    spec.resources.cpu_millis = cpu;
    spec.priority = priority;
    return spec;
}

/* Creates three hosts with two CPUs each, all allocated. */
static struct world *full(uint32_t priority)
{
    struct world *w = world_new(3);
    struct service_spec spec = claims("batch", 6, 1000, priority);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "batch") == 6, 10 * KITH_SEC);
    world_run(w, 20 * KITH_SEC);
    return w;
}

static void test_higher_priority_preempts_lower(void **state)
{
    (void)state;
    struct world *w = full(0);
    struct service_spec spec = claims("web", 2, 1000, 10);
    size_t at = world_log_end(w);

    world_apply(w, 1, &spec, 1);
    for (kith_time until_us = w->now_us + 30 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(world_running(w, "batch") >= 4);
    assert_int_equal(world_healthy(w, 0, "web"), 2);
    assert_int_equal(world_running(w, "batch"), 4);
    /* One after the other, and each started when its room was free. */
    assert_true(world_logged(w, "end batch", at) < world_logged(w, "start web 0", at));
    at = world_logged(w, "start web", at);
    assert_true(world_logged(w, "end batch", at) < world_logged(w, "start web", at));
    /* When there is room again it is used. */
    world_change(w, 0, COMMAND_KIND_STOP, "web", 0, false);
    world_until(w, world_healthy(w, 0, "batch") == 6, 3 * KITH_MIN);
    world_free(w);
}

/* Losing the instance's host would cause another preemption. Instances that were already preempted stay stopped. */
static void test_preemption_is_predicted(void **state)
{
    (void)state;
    struct world *w = full(0);
    struct service_spec spec = claims("web", 1, 1000, 10);
    struct arena mem = {0};
    struct what_if said;
    unsigned moves = 0;

    world_apply(w, 1, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 1, 30 * KITH_SEC);
    world_run(w, 30 * KITH_SEC);
    struct ulid host = w->nodes[world_host_of(w, "web")].id;
    unsigned asked = (world_host_of(w, "web") + 1) % 3;
    struct control *c = w->nodes[asked].control;
    struct turn t = world_begin(&w->nodes[asked]);

    what_if_simulate_loss(&c->scheduler, &c->context, &t, &host, 1, &said, &mem);
    world_finish(&w->nodes[asked], &t);
    for (uint32_t k = 0; k < said.count; k++) {
        bool web = said.slots[k].service == world_service(w, asked, "web");

        assert_int_equal(said.slots[k].outcome, web ? WHAT_IF_MOVES : WHAT_IF_NO_HOST);
        moves += web;
    }
    assert_int_equal(moves, 1);
    arena_deinit(&mem);
    world_free(w);
}

static void test_pending_instance_reserves_no_capacity(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec specs[] = {claims("batch", 1, 1500, 0), claims("web", 1, 1500, 10),
                                   claims("small", 1, 200, 0)};

    for (unsigned k = 0; k < 3; k++) {
        world_apply(w, 0, &specs[k], 1);
        world_pass(w, 30 * KITH_SEC);
    }
    assert_int_equal(world_running(w, "batch"), 0);
    assert_int_equal(world_healthy(w, 0, "small"), 1);
    world_change(w, 0, COMMAND_KIND_STOP, "web", 0, false);
    world_until(w, world_healthy(w, 0, "batch") == 1, 3 * KITH_MIN);
    world_free(w);
}

static void test_equal_priority_is_not_preempted(void **state)
{
    (void)state;
    struct world *w = full(10);
    struct service_spec spec = claims("web", 1, 1000, 10);
    size_t at = world_log_end(w);

    world_apply(w, 1, &spec, 1);
    world_run(w, 30 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 0);
    assert_false(world_logged(w, "end batch", at));
    world_free(w);
}

static void test_no_preemption_while_capacity_is_free(void **state)
{
    (void)state;
    struct world *w = full(0);
    struct service_spec spec = claims("web", 1, 1000, 10);
    size_t at;

    world_change(w, 0, COMMAND_KIND_SCALE, "batch", 5, false);
    world_run(w, 10 * KITH_SEC);
    at = world_log_end(w);
    world_apply(w, 1, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    assert_false(world_logged(w, "end batch", at));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fewest_and_lowest_priority_victims_are_chosen),
        cmocka_unit_test(test_higher_priority_preempts_lower),
        cmocka_unit_test(test_preemption_is_predicted),
        cmocka_unit_test(test_pending_instance_reserves_no_capacity),
        cmocka_unit_test(test_equal_priority_is_not_preempted),
        cmocka_unit_test(test_no_preemption_while_capacity_is_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
