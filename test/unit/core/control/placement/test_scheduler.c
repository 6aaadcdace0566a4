#include "core/control/placement/scheduler.h"

#include "core/control/placement/ranking.h"
#include "core/control/requests/explain.h"
#include "world.h"

#include "test.h"

#include <string.h>

static void test_all_hosts_choose_the_same_coordinator(void **state)
{
    (void)state;
    struct world *w = world_new(5);
    unsigned decides[5] = {0};

    for (unsigned k = 0; k < 50; k++) {
        struct ulid service = {.b = {(uint8_t)k, 7}}, first, other;

        assert_true(coordinator_find(&w->nodes[0].control->context.catalog, &service, &first));
        for (unsigned n = 1; n < 5; n++) {
            assert_true(coordinator_find(&w->nodes[n].control->context.catalog, &service, &other));
            assert_true(ulid_equal(&first, &other));
        }
        for (unsigned n = 0; n < 5; n++)
            assert_int_equal(coordinator_is_self(&w->nodes[n].control->context.catalog, &service),
                             ulid_equal(&first, &w->nodes[n].id));
        decides[first.b[2]]++;
    }
    for (unsigned n = 0; n < 5; n++)
        assert_int_not_equal(decides[n], 0);
    world_free(w);
}

static void test_host_declared_dead_places_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    unsigned decides = 0;

    world_dead(w, 1, 0);
    world_run(w, KITH_SEC);
    for (unsigned k = 0; k < 50; k++) {
        struct ulid service = {.b = {(uint8_t)k, 7}}, ret;

        for (unsigned n = 0; n < 3; n++) {
            assert_true(coordinator_find(&w->nodes[n].control->context.catalog, &service, &ret));
            assert_false(ulid_equal(&ret, &w->nodes[1].id));
        }
        assert_false(coordinator_is_self(&w->nodes[1].control->context.catalog, &service));
    }
    world_revive(w, 1);
    world_run(w, KITH_SEC);
    for (unsigned k = 0; k < 50; k++) {
        struct ulid service = {.b = {(uint8_t)k, 7}}, ret;

        assert_true(coordinator_find(&w->nodes[1].control->context.catalog, &service, &ret));
        decides += ulid_equal(&ret, &w->nodes[1].id);
    }
    assert_int_not_equal(decides, 0);
    world_free(w);
}

static void test_lone_host_declared_dead_still_places(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct ulid service = {.b = {7}}, ret;

    world_dead(w, 1, 0);
    world_dead(w, 0, 1);
    world_dead(w, 2, 1);
    world_run(w, KITH_SEC);
    assert_int_equal(members_alive_count(w->nodes[1].members), 0);
    for (unsigned n = 0; n < 3; n++) {
        assert_true(coordinator_find(&w->nodes[n].control->context.catalog, &service, &ret));
        assert_true(ulid_equal(&ret, &w->nodes[n].id));
        assert_true(coordinator_is_self(&w->nodes[n].control->context.catalog, &service));
    }
    world_free(w);
}

static void test_host_with_more_weight_coordinates_more_services(void **state)
{
    (void)state;
    struct ulid light = {.b = {1}}, heavy = {.b = {2}};
    unsigned won = 0;

    for (unsigned k = 0; k < 1000; k++) {
        struct ulid service = {.b = {(uint8_t)k, (uint8_t)(k >> 8), 3}};

        won += rendezvous_score(&service, &heavy, 4) > rendezvous_score(&service, &light, 1);
    }
    assert_in_range(won, 750, 850); /* four of five */
}

static void test_pack_fills_one_host_first(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("small", 4, NULL);

    spec.strategy = STRATEGY_PACK;
    spec.resources = (struct resources){.cpu_millis = 100, .memory_bytes = 300};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "small") == 4, 5 * KITH_SEC);
    unsigned hosts = 0;

    for (unsigned k = 0; k < 3; k++)
        hosts += world_running_on(w, k, "small") != 0;
    assert_int_equal(hosts, 2); /* three fit on the first */
    world_free(w);
}

static void test_spread_picks_the_host_with_most_free_capacity(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec big = world_spec("big", 1, NULL), small = world_spec("small", 1, NULL);

    big.resources.memory_bytes = small.resources.memory_bytes = 200;
    world_apply(w, 0, &big, 1);
    world_until(w, world_healthy(w, 0, "big") == 1, 5 * KITH_SEC);
    world_apply(w, 0, &small, 1);
    world_until(w, world_healthy(w, 0, "small") == 1, 5 * KITH_SEC);
    assert_int_not_equal(world_host_of(w, "big"), world_host_of(w, "small"));
    world_free(w);
}

static void says_of_big(struct world *w, const char *part)
{
    struct arena mem = {0};
    struct ranking tally = {.mem = &mem};
    const char *problem = arena_str(&mem, explain_problem(&w->nodes[1].control->scheduler,
                                                          &w->nodes[1].control->context,
                                                          world_service(w, 1, "big"), &tally));

    if (!strstr(problem, part))
        fail_msg("it says: %s", problem);
    arena_deinit(&mem);
}

static void test_unsatisfiable_requirement_is_reported(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec big = world_spec("big", 1, NULL), small = world_spec("small", 3, NULL);

    small.resources.memory_bytes = 300;
    world_apply(w, 0, &small, 1);
    world_until(w, world_healthy(w, 0, "small") == 3, 5 * KITH_SEC);
    big.resources.memory_bytes = UINT64_C(900) << 30;
    world_apply(w, 0, &big, 1);
    world_run(w, 3 * KITH_SEC);
    says_of_big(w, "needs 900 GiB of memory, and the most that any host has free is 700 B");
    big.resources = (struct resources){.cpu_millis = 1500000};
    world_apply(w, 0, &big, 1);
    world_run(w, 3 * KITH_SEC);
    says_of_big(w, "needs 1500.00 CPUs, and the most");
    world_free(w);
}

/* Its member row and its daemon say so from its next start on. */
static void offer(struct world *w, unsigned node, uint64_t cpu_millis)
{
    w->nodes[node].claims = (struct resources){.cpu_millis = cpu_millis};
    world_crash(w, node);
    world_run(w, KITH_SEC);
    world_restart(w, node);
    world_run(w, 5 * KITH_SEC);
}

static void test_overcommit_starts_only_when_all_hosts_are_full(void **state)
{
    (void)state;
    struct world *w = world_new(2); /* two CPUs each */
    struct service_spec spec = world_spec("busy", 4, NULL);

    offer(w, 0, 3000);
    offer(w, 1, 3000);
    spec.strategy = STRATEGY_PACK;
    spec.resources = (struct resources){.cpu_millis = 1000};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "busy") == 4, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, 0, "busy"), 2);
    world_change(w, 0, COMMAND_KIND_SCALE, "busy", 7, false);
    world_until(w, world_running(w, "busy") == 6, 10 * KITH_SEC);
    world_run(w, 20 * KITH_SEC);
    assert_int_equal(world_running_on(w, 0, "busy"), 3);
    assert_int_equal(world_running_on(w, 1, "busy"), 3);
    world_free(w);
}

static void test_every_host_service_follows_membership(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("agent", 0, NULL);

    spec.every_host = true;
    world_crash(w, 2);
    world_dead(w, 2, 0);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "agent") == 2, 5 * KITH_SEC);
    world_restart_empty(w, 2);
    world_until(w, world_healthy(w, 0, "agent") == 3, 10 * KITH_SEC);
    world_change(w, 0, COMMAND_KIND_SCALE, "agent", 2, false);
    assert_true(world_refused(w, "every host"));
    /* and comes back with one */
    world_kill(w, 1);
    world_until(w, world_healthy(w, 0, "agent") == 2, 5 * KITH_SEC);
    world_restart(w, 1);
    world_until(w, world_healthy(w, 0, "agent") == 3, 10 * KITH_SEC);
    world_free(w);
}

static void test_a_decision_keeps_its_reasons(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("redis", 1, NULL);
    const struct placement *p;

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    p = service_first_placement(world_service(w, 1, "redis"));
    assert_int_equal(p->epoch, 1);
    assert_true(p->row.reasons_n >= 3);
    assert_true(bytes_equal_str(p->row.reasons[0], "the slot is new"));
    assert_true(bytes_equal_str(p->row.reasons[2], "2 of 2 live hosts were eligible"));
    assert_true(ulid_equal(&p->row.cause, &world_service(w, 1, "redis")->row.command));
    world_free(w);
}

/* Both write the next epoch of one slot concurrently. */
static void test_two_coordinators_collapse_to_one_instance(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("redis", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "redis");
    unsigned one = (host + 1) % 3, two = (host + 2) % 3;

    world_crash(w, host);
    shell_free(&w->nodes[host]);
    world_cut(w, one, two);
    world_dead(w, host, one);
    world_dead(w, host, two);
    world_until(w, world_running(w, "redis") == 2, 5 * KITH_SEC);
    world_revive(w, one);
    world_revive(w, two);
    world_heal(w, one, two);
    world_until(w, world_running(w, "redis") == 1, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 1);
    assert_int_equal(world_healthy(w, one, "redis"), 1);
    world_free(w);
}

/* The last of three hosts sees a slot's host and its coordinator die right after the placement. They may be alive
 * behind a partition. If both sides reacted immediately, they would override each other forever. */
static void test_recent_placement_by_another_coordinator_is_kept(void **state)
{
    (void)state;
    struct world *w = NULL;
    const struct placement *p = NULL;
    char name[] = "s0";

    for (; name[1] < '9'; name[1]++) { /* one that is not decided where it runs */
        struct service_spec spec = world_spec(name, 1, NULL);

        w = world_new(3);
        world_apply(w, 0, &spec, 1);
        world_until(w, world_healthy(w, 0, name) == 1, KITH_SEC);
        p = service_first_placement(world_service(w, 0, name));
        if (!ulid_equal(&p->row.coordinator, &p->row.node))
            break;
        world_free(w);
    }
    unsigned host = p->row.node.b[2], decided = p->row.coordinator.b[2];
    kith_time placed_us = (kith_time)ulid_ms(&p->row.instance) * KITH_MS;

    assert_true(host < 3 && decided < 3 && host != decided);
    world_kill(w, decided); /* first: else it decides once more before it goes */
    world_kill(w, host);
    world_run(w, SCHEDULER_OVERRIDE_DELAY / 2);
    assert_int_equal(world_running(w, name), 0);
    world_until(w, world_running(w, name) == 1, SCHEDULER_OVERRIDE_DELAY);
    assert_true(w->now_us - placed_us >= SCHEDULER_OVERRIDE_DELAY - 100 * KITH_MS);
    assert_int_equal(world_running_on(w, 3 - host - decided, name), 1);
    world_free(w);
}

/* A joining host may become the coordinator immediately. It must not place slots that are already placed. */
static void test_a_newcomer_moves_nothing(void **state)
{
    (void)state;
    struct world *w = world_new(6);
    struct service_spec specs[6];
    static const char *const names[] = {"s1", "s2", "s3", "s4", "s5", "s6"};

    world_isolate(w, 0);
    world_run(w, 2 * KITH_SEC);
    for (unsigned k = 0; k < 6; k++)
        specs[k] = world_spec(names[k], 2, NULL);
    world_apply(w, 1, specs, 6);
    world_until(w, world_healthy(w, 1, "s6") == 2, 5 * KITH_SEC);
    world_run(w, 10 * KITH_SEC);
    size_t at = world_log_end(w);

    for (unsigned k = 0; k < 6; k++)
        world_revive(w, k);
    for (unsigned k = 1; k < 6; k++)
        world_heal(w, 0, k);
    world_run(w, 10 * KITH_SEC);
    if (world_logged(w, "start", at))
        world_complain(w, "nothing is started");
    assert_false(world_logged(w, "start", at));
    assert_false(world_logged(w, "end", at));
    world_free(w);
}

static bool is_better_host(const struct catalog *c, const struct service *s,
                           const struct slot *slot, const struct ranked_host *a,
                           const struct ranked_host *b)
{
    int order = ranking_compare_hosts(target_spec(c, s), a, b);

    return order ? order < 0 : ranking_tie_breaker(s, slot, a) > ranking_tie_breaker(s, slot, b);
}

/* A preferred host gets one more than the others, and not all. */
static void test_preferred_host_does_not_get_every_instance(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("web", 1, NULL);
    struct slot slot = slot_ordinal(0);

    world_apply(w, 0, &spec, 1);
    world_run(w, KITH_SEC);
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    const struct service *s = world_service(w, 0, "web");
    struct ranked_host liked = {.node = w->nodes[0].id, .preferences = 1};
    struct ranked_host other = {.node = w->nodes[1].id};

    assert_true(is_better_host(c, s, &slot, &liked, &other));
    liked.service_count = 2;
    assert_false(is_better_host(c, s, &slot, &liked, &other));
    other.service_count = 2;
    assert_true(is_better_host(c, s, &slot, &liked, &other));
    world_free(w);
}

static uint64_t placements_written(const struct world *w)
{
    uint64_t ret = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        ret += w->nodes[k].control->context.counters.placements_written;
    return ret;
}

/* The count has a few zeros too many. The surplus slots wait for a host with a free port, at almost no cost. */
static void test_fixed_port_allows_one_instance_per_host(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct service_spec spec = world_spec("web", 10000, NULL);

    spec.ports = &(struct port_spec){.name = spec.ports[0].name, .port = 7000};
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 4, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(placements_written(w), 4);
    world_kill(w, 3);
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 3);
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 3, false);
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 3);
    world_free(w);
}

static void test_many_slots_are_placed_in_several_turns(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = world_spec("many", 1200, NULL);
    uint64_t most = 0;
    kith_time begin_us = w->now_us;

    world_apply(w, 0, &spec, 1);
    for (unsigned k = 0; k < 100000 && placements_written(w) < 1200; k++) {
        uint64_t before = placements_written(w);

        world_step(w);
        if (placements_written(w) - before > most)
            most = placements_written(w) - before;
    }
    assert_true(placements_written(w) >= 1200); /* a host can have refused some */
    assert_in_range(most, 1, 1000);
    assert_in_range(w->now_us - begin_us, 0, 50 * KITH_MS); /* with short pauses */
    world_change(w, 0, COMMAND_KIND_SCALE, "many", 3, false);
    world_until(w, world_running(w, "many") == 3, 30 * KITH_SEC);
    world_free(w);
}

static void test_every_host_means_those_with_the_tags(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct pair tag = {bytes_str("cost"), bytes_str("1")};
    struct service_spec spec = world_spec("agent", 0, NULL);

    for (unsigned k = 0; k < 2; k++) {
        w->nodes[k].cost = "1";
        world_restart(w, k);
    }
    spec.every_host = true;
    spec.require = &tag;
    spec.require_n = 1;
    world_pass(w, 10 * KITH_SEC);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "agent"), 2);
    assert_int_equal(
        service_desired_count(&w->nodes[0].control->context.catalog, world_service(w, 0, "agent")),
        2);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_host_means_those_with_the_tags),
        cmocka_unit_test(test_all_hosts_choose_the_same_coordinator),
        cmocka_unit_test(test_host_declared_dead_places_nothing),
        cmocka_unit_test(test_lone_host_declared_dead_still_places),
        cmocka_unit_test(test_host_with_more_weight_coordinates_more_services),
        cmocka_unit_test(test_pack_fills_one_host_first),
        cmocka_unit_test(test_spread_picks_the_host_with_most_free_capacity),
        cmocka_unit_test(test_unsatisfiable_requirement_is_reported),
        cmocka_unit_test(test_overcommit_starts_only_when_all_hosts_are_full),
        cmocka_unit_test(test_every_host_service_follows_membership),
        cmocka_unit_test(test_a_decision_keeps_its_reasons),
        cmocka_unit_test(test_two_coordinators_collapse_to_one_instance),
        cmocka_unit_test(test_recent_placement_by_another_coordinator_is_kept),
        cmocka_unit_test(test_a_newcomer_moves_nothing),
        cmocka_unit_test(test_preferred_host_does_not_get_every_instance),
        cmocka_unit_test(test_fixed_port_allows_one_instance_per_host),
        cmocka_unit_test(test_many_slots_are_placed_in_several_turns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
