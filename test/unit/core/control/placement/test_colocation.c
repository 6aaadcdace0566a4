#include "core/control/placement/colocation.h"

#include "core/control/placement/what_if.h"
#include "lib/base/rng.h"

#include "world.h"

#include <stdlib.h>
#include <string.h>

#include "test.h"

static struct service_spec plain(const char *name, uint32_t count)
{
    return world_spec(name, count, NULL);
}

static struct service_spec ruled(struct world *w, const char *name, uint32_t count,
                                 enum affinity_kind kind, const char *other)
{
    struct service_spec spec = plain(name, count);
    struct affinity_rule *rule = arena_alloc(&w->kept, sizeof(*rule));

    *rule = (struct affinity_rule){.kind = kind, .service = bytes_str(other)};
    spec.affinity = rule;
    spec.affinity_n = 1;
    return spec;
}

static void apply(struct world *w, struct service_spec spec)
{
    world_apply(w, 0, &spec, 1);
    world_pass(w, 10 * KITH_SEC);
}

static uint32_t hosts_with_both(struct world *w, const char *a, const char *b)
{
    uint32_t n = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        n += world_running_on(w, k, a) && world_running_on(w, k, b);
    return n;
}

/* Whether `count` instances of `name` run, each on a host that also runs `other`. */
static bool is_with(struct world *w, const char *name, uint32_t count, const char *other)
{
    uint32_t beside = 0;

    for (unsigned k = 0; k < w->nodes_n; k++)
        beside += world_running_on(w, k, other) ? world_running_on(w, k, name) : 0;
    return beside == count && world_running(w, name) == count;
}

static void ask(struct world *w, enum wire_kind kind, const struct wire_struct *type,
                const void *request)
{
    struct buf payload = {0};

    wire_encode(&payload, type, request);
    world_request(w, 0, kind, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void change(struct world *w, struct change request)
{
    ask(w, WIRE_CHANGE, &change_struct, &request);
    world_pass(w, 50 * KITH_MS);
}

static void move(struct world *w, const char *name, unsigned to)
{
    change(w, (struct change){.kind = COMMAND_KIND_MOVE,
                              .service = bytes_str(name),
                              .node = bytes_str(w->nodes[to].name)});
}

static void answers(struct world *w, const char *part)
{
    if (!memmem(w->reply.data, w->reply.len, part, strlen(part)))
        fail_msg("\"%s\" is not in %.*s", part, (int)w->reply.len, (const char *)w->reply.data);
}

static void why(struct world *w, const char *name, const char *part)
{
    ask(w, WIRE_GET_WHY, &get_why_struct, &(struct get_why){.target = bytes_str(name)});
    answers(w, part);
}

static void why_not(struct world *w, const char *name, unsigned host, const char *part)
{
    ask(w, WIRE_GET_WHY_NOT, &get_why_not_struct,
        &(struct get_why_not){.service = bytes_str(name), .node = bytes_str(w->nodes[host].name)});
    answers(w, part);
}

static void test_service_waits_for_and_follows_its_affinity_target(void **state)
{
    (void)state;
    struct world *w = world_new(4);

    apply(w, ruled(w, "web", 2, AFFINITY_KIND_WITH, "cache"));
    assert_int_equal(world_running(w, "web"), 0);
    why(w, "web", "has no cache, which place.with names");
    apply(w, plain("cache", 1));
    assert_true(is_with(w, "web", 2, "cache"));
    unsigned to = world_host_of(w, "cache") == 1 ? 2 : 1;

    why_not(w, "web", to, "it has no cache");
    move(w, "cache", to);
    for (kith_time until_us = w->now_us + 30 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_true(world_running(w, "web") >= 2); /* nothing is stopped for a rule */
    assert_int_equal(world_running_on(w, to, "web"), 2);
    assert_true(is_with(w, "web", 2, "cache"));
    world_kill(w, to);
    world_until(w, is_with(w, "web", 2, "cache"), 10 * KITH_SEC);
    world_free(w);
}

static void test_affinity_target_returns_to_the_host_of_its_follower(void **state)
{
    (void)state;
    struct world *w = world_new(5);

    apply(w, plain("cache", 1));
    apply(w, ruled(w, "web", 1, AFFINITY_KIND_WITH, "cache"));
    size_t at = world_log_end(w);

    world_change(w, 0, COMMAND_KIND_SCALE, "cache", 0, false);
    world_pass(w, KITH_MIN);
    why(w, "web", "violates a placement rule: that host has no cache");
    ask(w, WIRE_GET_SERVICES, &get_services_struct, &(struct get_services){0});
    answers(w, "violates a placement rule: ");
    world_change(w, 0, COMMAND_KIND_SCALE, "cache", 1, false);
    world_pass(w, KITH_MIN);
    assert_true(is_with(w, "web", 1, "cache"));
    assert_int_equal(world_logged(w, "start web", at), 0);
    world_free(w);
}

/* Each service has its own coordinator, and both decide concurrently. */
static void test_anti_affinity_holds_under_concurrent_placement(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 12; round++) {
        struct world *w = world_new(2 + round % 3);
        struct service_spec db = ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "batch");
        struct service_spec batch = plain("batch", 1);

        world_pass(w, round * KITH_MS); /* other ids, and so other coordinators */
        db.strategy = batch.strategy = STRATEGY_PACK;
        apply(w, plain("filler", 1));
        world_apply(w, 0, &db, 1);
        world_apply(w, 1, &batch, 1);
        for (kith_time until_us = w->now_us + 10 * KITH_SEC; w->now_us < until_us; world_step(w))
            assert_int_equal(hosts_with_both(w, "db", "batch"), 0);
        assert_int_equal(world_running(w, "db") + world_running(w, "batch"), 2);
        world_free(w);
    }
}

static void test_host_refuses_a_placement_that_violates_anti_affinity(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    apply(w, ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "batch"));
    apply(w, plain("batch", 1));
    struct node *n = &w->nodes[world_host_of(w, "db")];
    struct turn t = world_begin(n);
    struct slot slot = slot_ordinal(1);
    struct placement_row row = {.node = n->id, .instance = turn_ulid(&t)};

    world_finish(n, &t);
    world_change(w, n->index, COMMAND_KIND_SCALE, "batch", 2, false);
    t = world_begin(n);
    assert_true(scheduler_write_placement(&n->control->context, &t,
                                          world_service(w, n->index, "batch"), &slot, &row));
    world_finish(n, &t);
    for (kith_time until_us = w->now_us + 10 * KITH_SEC; w->now_us < until_us; world_step(w))
        assert_int_equal(hosts_with_both(w, "db", "batch"), 0);
    assert_int_equal(world_running(w, "batch"), 2);
    world_free(w);
}

static void test_anti_affinity_leaves_a_host_for_the_smaller_service(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 6; round++) {
        struct world *w = world_new(3);
        struct service_spec specs[] = {
            round % 2 ? plain("web", 6) : ruled(w, "web", 6, AFFINITY_KIND_NOT_WITH, "db"),
            round % 2 ? ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "web") : plain("db", 1)};

        world_pass(w, round * KITH_MS);
        ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct,
            &(struct get_what_if){.specs = specs, .specs_n = 2});
        answers(w, "7 would start");
        world_apply(w, 0, specs, 2);
        world_until(w, world_running(w, "web") == 6 && world_running(w, "db") == 1, 3 * KITH_SEC);
        assert_int_equal(hosts_with_both(w, "db", "web"), 0);
        world_free(w);
    }
}

static void test_soft_affinity_applies_within_a_file_and_can_yield(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 6; round++) {
        struct world *w = world_new(5);
        struct service_spec specs[] = {ruled(w, "web", 1, AFFINITY_KIND_NEAR, "cache"),
                                       plain("cache", 1)};

        world_pass(w, round * KITH_MS);
        world_apply(w, 0, specs, 2);
        world_until(w, is_with(w, "web", 1, "cache"), 3 * KITH_SEC);
        change(w, (struct change){.kind = COMMAND_KIND_REBALANCE});
        world_pass(w, KITH_MIN);
        assert_true(is_with(w, "web", 1, "cache"));
        specs[0] = ruled(w, "build", 1, AFFINITY_KIND_NOT_NEAR, "web");
        specs[0].strategy = STRATEGY_PACK;
        apply(w, specs[0]);
        assert_int_equal(world_running(w, "build"), 1);
        assert_int_equal(hosts_with_both(w, "build", "web"), 0);
        apply(w, ruled(w, "lone", 1, AFFINITY_KIND_NEAR, "nothing"));
        assert_int_equal(world_running(w, "lone"), 1);
        world_free(w);
    }
}

static void test_new_rule_moves_stateless_instances(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec db = plain("db", 1);

    db.data = DATA_KIND_PERSISTENT;
    apply(w, db);
    apply(w, plain("batch", 2));
    db = ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "batch");
    db.data = DATA_KIND_PERSISTENT;
    ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct,
        &(struct get_what_if){.specs = &db, .specs_n = 1});
    answers(w, "though that host has batch, which place.not_with names; that one moves if");
    size_t at = world_log_end(w);

    apply(w, db);
    why(w, "db", "it stays until `kith instance move` moves it");
    why(w, "batch", "has db, whose place.not_with names this service; it moves as soon as");
    world_join(w);
    world_until(w, world_running_on(w, 1, "batch") == 2 && world_running(w, "batch") == 2,
                KITH_MIN);
    assert_int_equal(world_logged(w, "end db", at), 0);
    move(w, "batch/0", 0);
    assert_false(world_done(w));
    world_free(w);
}

static void test_rule_survives_a_rename(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    apply(w, plain("batch", 1));
    apply(w, ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "batch"));
    change(w, (struct change){.kind = COMMAND_KIND_RENAME,
                              .service = bytes_str("batch"),
                              .name = bytes_str("night")});
    assert_true(world_done(w));
    why_not(w, "night", world_host_of(w, "db"), "whose place.not_with names this service");
    why_not(w, "db", world_host_of(w, "batch"), "which place.not_with names");
    change(w, (struct change){.kind = COMMAND_KIND_MIGRATE});
    world_pass(w, 10 * KITH_SEC);
    why_not(w, "db", world_host_of(w, "batch"), "it has night, which place.not_with names");
    world_free(w);
}

static void test_impact_of_losing_a_shared_host_is_predicted(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct arena mem = {0};
    struct what_if said;

    apply(w, ruled(w, "web", 2, AFFINITY_KIND_WITH, "cache"));
    apply(w, plain("cache", 1));
    unsigned lost = world_host_of(w, "cache");
    struct node *n = &w->nodes[(lost + 1) % 4];
    struct turn t = world_begin(n);

    what_if_simulate_loss(&n->control->scheduler, &n->control->context, &t, &w->nodes[lost].id, 1,
                          &said, &mem);
    world_finish(n, &t);
    assert_int_equal(said.outcomes[WHAT_IF_MOVES], 3);
    world_kill(w, lost);
    world_until(w, is_with(w, "web", 2, "cache"), 10 * KITH_SEC);
    for (uint32_t k = 0; k < said.count; k++)
        assert_true(ulid_equal(&said.slots[k].to, &w->nodes[world_host_of(w, "web")].id));
    arena_deinit(&mem);
    world_free(w);
}

static void test_affinity_targets_are_placed_where_the_follower_can_run(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 6; round++) {
        struct world *w = world_new(4);
        struct pair cheap = {bytes_str("cost"), bytes_str("1")};
        struct affinity_rule both[] = {{AFFINITY_KIND_WITH, bytes_str("p")},
                                       {AFFINITY_KIND_WITH, bytes_str("q")}};
        struct service_spec specs[] = {plain("r", 1), plain("p", 1), plain("q", 1)};

        w->nodes[round % 4].cost = "1";
        world_kill(w, round % 4);
        world_restart_empty(w, round % 4);
        world_pass(w, 10 * KITH_SEC);
        specs[0].affinity = both;
        specs[0].affinity_n = 2;
        specs[0].require = &cheap;
        specs[0].require_n = round % 2;
        world_apply(w, 0, specs, 3);
        world_until(w, is_with(w, "r", 1, "p") && is_with(w, "r", 1, "q"), 3 * KITH_SEC);
        world_free(w);
    }
}

static void test_instances_move_to_free_a_host_for_an_unplaced_service(void **state)
{
    (void)state;
    struct world *w = world_new(4);

    apply(w, ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "web"));
    apply(w, plain("web", 5));
    unsigned host = world_host_of(w, "db");
    size_t at = world_log_end(w);

    world_pause(w, host, KITH_MIN); /* a daemon that restarts is no reason */
    world_pass(w, 20 * KITH_SEC);
    world_restart(w, host);
    world_pass(w, 20 * KITH_SEC);
    assert_int_equal(world_logged(w, "start", at), 0);
    world_kill(w, host);
    for (kith_time until_us = w->now_us + KITH_MIN; w->now_us < until_us; world_step(w))
        assert_true(world_running(w, "web") >= 5 && !hosts_with_both(w, "db", "web"));
    assert_int_equal(world_running(w, "db"), 1);
    assert_int_equal(world_running(w, "web"), 5);
    world_free(w);
}

static void test_data_keep_their_host_while_stopped(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec db = plain("db", 1);

    db.data = DATA_KIND_PERSISTENT;
    apply(w, db);
    unsigned host = world_host_of(w, "db");

    world_change(w, 0, COMMAND_KIND_STOP, "db", 0, false);
    world_pass(w, KITH_MIN);
    apply(w, ruled(w, "batch", 4, AFFINITY_KIND_NOT_WITH, "db"));
    assert_int_equal(world_running_on(w, host, "batch"), 0);
    world_change(w, 0, COMMAND_KIND_START, "db", 0, false);
    world_until(w, world_running_on(w, host, "db") == 1, 5 * KITH_SEC);
    world_free(w);
}

static void test_service_does_not_preempt_its_affinity_target(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec cache = plain("cache", 1),
                        vip = ruled(w, "vip", 1, AFFINITY_KIND_WITH, "cache");

    cache.resources.cpu_millis = vip.resources.cpu_millis = 1500;
    vip.priority = 10;
    apply(w, cache);
    size_t at = world_log_end(w);

    apply(w, vip);
    assert_int_equal(world_logged(w, "end cache", at), 0);
    assert_int_equal(world_running(w, "vip"), 0);
    why(w, "vip", "no host has room");
    answers(w, "has no cache, which place.with names");
    world_free(w);
}

static void test_job_obeys_affinity_and_reports_when_it_cannot(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec backup = ruled(w, "backup", 0, AFFINITY_KIND_WITH, "db");

    backup.job = (struct job_spec){.kind = JOB_KIND_EVERY, .interval_ms = 5000};
    backup.on_exit = ON_EXIT_NEVER;
    apply(w, backup);
    why(w, "backup", "no run can start: no host is eligible");
    apply(w, plain("db", 1));
    assert_true(is_with(w, "backup", 1, "db"));
    world_free(w);
}

static void refused(struct world *w, struct service_spec spec, const char *part)
{
    world_apply(w, 0, &spec, 1);
    world_pass(w, 50 * KITH_MS);
    assert_true(world_refused(w, part));
}

static void test_unsatisfiable_rules_are_rejected(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct pair ssd = {bytes_str("disk"), bytes_str("ssd")},
                hdd = {bytes_str("disk"), bytes_str("hdd")};
    struct service_spec web = ruled(w, "web", 1, AFFINITY_KIND_WITH, "api"), db = plain("db", 1);

    web.require = &ssd;
    db.require = &hdd;
    web.require_n = db.require_n = 1;
    apply(w, web);
    apply(w, ruled(w, "api", 1, AFFINITY_KIND_WITH, "db"));
    refused(w, ruled(w, "db", 1, AFFINITY_KIND_WITH, "web"), "forms a cycle through api");
    refused(w, ruled(w, "db", 1, AFFINITY_KIND_NOT_WITH, "web"),
            "requires web and db on one host, but place.not_with of db forbids that");
    refused(w, db, "different values of the tag disk");
    refused(w, ruled(w, "db", 1, AFFINITY_KIND_NEAR, "db"), "names the service itself");
    db = ruled(w, "db", 1, AFFINITY_KIND_NEAR, "web");
    db.every_host = true;
    refused(w, db, "there is no host to choose");
    world_free(w);
}

static void test_no_other_command_creates_an_affinity_cycle(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    apply(w, ruled(w, "m", 1, AFFINITY_KIND_WITH, "later"));
    apply(w, ruled(w, "k", 1, AFFINITY_KIND_WITH, "m"));
    change(w, (struct change){.kind = COMMAND_KIND_RENAME,
                              .service = bytes_str("k"),
                              .name = bytes_str("later")});
    assert_true(world_refused(w, "that would be a cycle"));
    apply(w, plain("a", 1));
    apply(w, ruled(w, "b", 1, AFFINITY_KIND_WITH, "a"));
    apply(w, plain("b", 1));
    struct ulid loosened = world_service(w, 0, "b")->row.command;

    apply(w, ruled(w, "a", 1, AFFINITY_KIND_WITH, "b"));
    change(w, (struct change){.kind = COMMAND_KIND_UNDO, .command = loosened});
    assert_true(world_refused(w, "forms a cycle"));
    world_free(w);
}

#define STORY_SERVICES 5
static const char *const names[STORY_SERVICES] = {"s0", "s1", "s2", "s3", "s4"};

/* Under random scaling, moves and host losses, anti-affinity must always hold, and affinity must hold eventually. */
static void story(uint64_t seed)
{
    struct world *w = world_new(5);
    struct rng rng;
    struct service_spec specs[STORY_SERVICES] = {
        ruled(w, "s0", 2, AFFINITY_KIND_WITH, "s1"), ruled(w, "s1", 1, AFFINITY_KIND_WITH, "s2"),
        plain("s2", 1), ruled(w, "s3", 1, AFFINITY_KIND_NOT_WITH, "s2"),
        ruled(w, "s4", 1, AFFINITY_KIND_NEAR, "s3")};
    uint32_t count = 2;

    rng_seed(&rng, seed);
    world_pass(w, (kith_time)seed * KITH_MS);
    world_apply(w, 0, specs, STORY_SERVICES);
    for (unsigned step = 0; step < 8; step++) {
        unsigned host = 1 + (unsigned)rng_below(&rng, 4), what = (unsigned)rng_below(&rng, 4);
        kith_time until_us = w->now_us + (kith_time)rng_below(&rng, 4000) * KITH_MS;

        for (; w->now_us < until_us; world_pass(w, 20 * KITH_MS))
            assert_int_equal(hosts_with_both(w, "s2", "s3"), 0);
        if (!w->nodes[host].up)
            world_restart_empty(w, host);
        else if (what == 0 && host < 4)
            world_kill(w, host);
        else if (what == 1)
            world_change(w, 0, COMMAND_KIND_SCALE, "s0", count = host, false);
        else
            move(w, names[1 + rng_below(&rng, 4)], host);
    }
    world_until(w,
                is_with(w, "s0", count, "s1") && is_with(w, "s1", 1, "s2") &&
                    world_running(w, "s2") == 1 && world_running(w, "s3") == 1,
                2 * KITH_MIN);
    world_pass(w, KITH_MIN);
    size_t at = world_log_end(w);

    world_pass(w, KITH_MIN);
    assert_int_equal(world_logged(w, "start", at), 0); /* and then nothing moves any more */
    assert_true(is_with(w, "s0", count, "s1"));
    world_free(w);
}

static void test_rules_hold_in_random_scenarios(void **state)
{
    (void)state;
    const char *seeds = getenv("KITH_SEEDS");

    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 8); seed++)
        story(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_service_waits_for_and_follows_its_affinity_target),
        cmocka_unit_test(test_affinity_target_returns_to_the_host_of_its_follower),
        cmocka_unit_test(test_anti_affinity_holds_under_concurrent_placement),
        cmocka_unit_test(test_host_refuses_a_placement_that_violates_anti_affinity),
        cmocka_unit_test(test_anti_affinity_leaves_a_host_for_the_smaller_service),
        cmocka_unit_test(test_soft_affinity_applies_within_a_file_and_can_yield),
        cmocka_unit_test(test_new_rule_moves_stateless_instances),
        cmocka_unit_test(test_rule_survives_a_rename),
        cmocka_unit_test(test_impact_of_losing_a_shared_host_is_predicted),
        cmocka_unit_test(test_affinity_targets_are_placed_where_the_follower_can_run),
        cmocka_unit_test(test_instances_move_to_free_a_host_for_an_unplaced_service),
        cmocka_unit_test(test_data_keep_their_host_while_stopped),
        cmocka_unit_test(test_service_does_not_preempt_its_affinity_target),
        cmocka_unit_test(test_job_obeys_affinity_and_reports_when_it_cannot),
        cmocka_unit_test(test_unsatisfiable_rules_are_rejected),
        cmocka_unit_test(test_no_other_command_creates_an_affinity_cycle),
        cmocka_unit_test(test_rules_hold_in_random_scenarios),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
