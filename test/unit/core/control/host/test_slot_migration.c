#include "core/control/host/slot_migration.h"

#include "core/control/host/slot_handover.h"
#include "lib/base/rng.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

static struct world *with_db(enum data_kind data, unsigned *ret_host)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("db", 1, NULL);

    spec.data = data;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "db") == 1, 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    *ret_host = world_host_of(w, "db");
    return w;
}

static void ask(struct world *w, unsigned node, struct change change)
{
    struct buf out = {0};

    change_encode(&out, &change);
    world_request(w, node, WIRE_CHANGE, buf_bytes(&out));
    world_run(w, 20 * KITH_MS);
    buf_deinit(&out);
}

static void move(struct world *w, unsigned asked, unsigned to)
{
    ask(w, asked,
        (struct change){.kind = COMMAND_KIND_MOVE,
                        .service = bytes_str("db"),
                        .node = bytes_str(w->nodes[to].name)});
}

static bool is_at(struct world *w, unsigned host)
{
    return world_running(w, "db") == 1 && world_host_of(w, "db") == host &&
           world_healthy(w, 0, "db") == 1;
}

/* After each move the slot has all its data, and only one copy remains. */
static void test_a_slot_moves_with_its_data(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);

    for (unsigned round = 0; round < 5; round++) {
        unsigned to = (host + 1 + round % 2) % 3;

        move(w, (host + round) % 3, to);
        assert_true(world_done(w));
        world_until(w, is_at(w, to), 5 * KITH_SEC);
        world_run(w, 5 * KITH_SEC);
        assert_int_equal(sim_data_dirs_count(w->data_dirs, host), 0);
        assert_int_equal(sim_data_dirs_count(w->data_dirs, to), 1);
        host = to;
    }
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* The instance serves until all but the last changes are transferred, and indefinitely if the transfer fails. */
static void test_slot_keeps_running_if_its_move_fails(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);

    w->no_room = true;
    move(w, 0, (host + 1) % 3);
    world_run(w, 5 * KITH_MIN);
    assert_true(is_at(w, host));
    assert_null(strstr(buf_cstr(&w->log), "signal 15 db"));
    w->no_room = false;
    world_until(w, is_at(w, (host + 1) % 3), 11 * KITH_MIN);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* The target is lost after the instance has stopped, so the instance restarts on the source. */
static void test_source_resumes_when_the_target_is_lost(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3;

    move(w, 0, to);
    world_until(w, world_running(w, "db") == 0, 5 * KITH_SEC);
    world_power_off(w, to);
    world_until(w, world_running(w, "db") == 1, SLOT_HANDOVER_TIMEOUT / 2);
    assert_int_equal(world_host_of(w, "db"), host);
    world_restart(w, to);
    world_until(w, is_at(w, to), 60 * KITH_SEC);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* The source is lost before any data is transferred. Both the move and the slot wait for it. */
static void test_a_move_waits_for_the_data(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3;

    move(w, to, to);
    world_power_off(w, host);
    world_run(w, 5 * KITH_MIN);
    assert_int_equal(world_running(w, "db"), 0);
    world_restart(w, to);
    world_run(w, KITH_MIN);
    world_restart(w, host);
    world_until(w, is_at(w, to), 60 * KITH_SEC);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* A stateless instance starts on the target before it stops on the source. */
static void test_stateless_move_has_no_downtime(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_CACHE, &host);
    unsigned to = (host + 1) % 3;

    move(w, 0, to);
    assert_true(world_done(w));
    for (kith_time end_us = w->now_us + 10 * KITH_SEC; w->now_us < end_us;) {
        world_step(w);
        assert_true(world_running(w, "db") >= 1);
    }
    assert_true(is_at(w, to));
    world_free(w);
}

static void test_abandoning_data_needs_an_explicit_empty_move(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned other = (host + 1) % 3;
    struct change empty = {.kind = COMMAND_KIND_MOVE, .service = bytes_str("db"), .empty = true};

    ask(w, other, empty);
    assert_true(world_refused(w, "on a live host and moves with it"));
    world_power_off(w, host);
    world_run(w, 10 * KITH_SEC);
    move(w, other, other);
    assert_true(world_refused(w, "its data is on"));
    world_forget(w, host, other);
    world_run(w, KITH_SEC);
    move(w, other, other);
    assert_true(world_refused(w, "its data is on a host that was forgotten"));
    ask(w, other, empty);
    assert_true(world_done(w));
    world_until(w, world_running(w, "db") == 1, 5 * KITH_SEC);
    world_restart(w, host);
    world_run(w, 20 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "db"), 0);
    assert_int_equal(sim_data_dirs_count(w->data_dirs, host), 1); /* kept aside */
    world_free(w);
}

static void test_a_drained_host_is_empty_and_used_again(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    struct service_spec web = world_spec("web", 3, NULL), all = world_spec("all", 1, NULL);
    struct bytes name = bytes_str(w->nodes[host].name);

    all.every_host = true;
    world_apply(w, 0, &web, 1);
    world_apply(w, 0, &all, 1);
    world_until(w, world_healthy(w, 0, "web") == 3 && world_healthy(w, 0, "all") == 3,
                10 * KITH_SEC);
    ask(w, 0, (struct change){.kind = COMMAND_KIND_DRAIN, .node = name});
    assert_true(world_done(w));
    world_until(w,
                world_running_on(w, host, "db") == 0 && world_running_on(w, host, "web") == 0 &&
                    world_healthy(w, 0, "web") == 3 && world_healthy(w, 0, "db") == 1,
                20 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "all"), 1);
    world_restart(w, host);
    world_run(w, 10 * KITH_SEC);
    assert_int_equal(world_running_on(w, host, "web"), 0);
    ask(w, 0, (struct change){.kind = COMMAND_KIND_UNDRAIN, .node = name});
    assert_true(world_done(w));
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 5, false);
    world_until(w, world_running_on(w, host, "web") > 0, 10 * KITH_SEC);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* What a host says of data that are no instance's. */
static unsigned left_over(struct world *w, unsigned node)
{
    struct bytes self = ulid_bytes(&w->nodes[node].id);
    unsigned count = 0;

    for (const struct row *row = state_first(w->nodes[0].state, TABLE_ID_DATA, self); row;
         row = state_next(w->nodes[0].state, row, self)) {
        struct data_row data;
        struct arena mem = {0};
        struct wire_error err;

        assert_int_equal(data_row_decode(&data, row->value, &mem, &err), 0);
        count += data.retained || data.incoming;
        arena_deinit(&mem);
    }
    return count;
}

static void do_something(struct world *w, struct rng *rng)
{
    unsigned node = (unsigned)rng_below(rng, w->nodes_n);
    struct bytes name = bytes_str(w->nodes[node].name);
    unsigned asked = (node + 1) % w->nodes_n;

    switch (rng_below(rng, 5)) {
    case 0:
    case 1:
        ask(w, asked, (struct change){.kind = COMMAND_KIND_DRAIN, .node = name});
        break;
    case 2:
        ask(w, asked, (struct change){.kind = COMMAND_KIND_UNDRAIN, .node = name});
        break;
    case 3:
        move(w, asked, node);
        break;
    case 4:
        world_restart(w, node); /* its processes go on */
        break;
    }
}

/* After any sequence of drains, undrains and daemon restarts, exactly one copy of the data exists. */
static void test_drains_in_a_chain_leave_one_copy(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        unsigned host;
        struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
        struct rng rng;
        unsigned dirs = 0, rest = 0;

        rng_seed(&rng, seed);
        for (unsigned k = 0; k < 8; k++) {
            do_something(w, &rng);
            world_run(w, (kith_time)rng_below(&rng, 3000) * KITH_MS);
        }
        for (unsigned k = 0; k < w->nodes_n; k++)
            ask(w, (k + 1) % w->nodes_n,
                (struct change){.kind = COMMAND_KIND_UNDRAIN, .node = bytes_str(w->nodes[k].name)});
        world_pass(w, 2 * KITH_MIN);
        for (unsigned k = 0; k < w->nodes_n; k++) {
            dirs += sim_data_dirs_count(w->data_dirs, k);
            rest += left_over(w, k);
        }
        if (world_running(w, "db") != 1 || dirs != 1 || rest ||
            strstr(buf_cstr(&w->log), "WRONG")) {
            fputs(buf_cstr(&w->log), stderr);
            fail_msg("seed %u: %u run, %u directories, %u rows of what is no instance's",
                     (unsigned)seed, world_running(w, "db"), dirs, rest);
        }
        world_free(w);
    }
}

/* With a move pending, it would refuse the slot and place it again for as long as it leaves. */
static void test_a_host_that_leaves_places_nothing_on_itself(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned target = (host + 1) % 3;

    for (unsigned k = 0; k < 3; k++) /* so the move stays pending */
        w->nodes[target].cut_from[k] = w->nodes[k].cut_from[target] = k != target;
    move(w, host, target);
    assert_true(world_done(w));
    world_dead(w, target, host);
    world_shut_down(w, (host + 2) % 3);
    world_pass(w, 2 * KITH_SEC);
    struct node *n = &w->nodes[host];
    size_t rows = state_count(n->state);
    struct turn t = world_begin(n);

    control_leave(n->control, &t);
    world_finish(n, &t);
    world_pass(w, KITH_SEC);
    assert_in_range(state_count(n->state), 0, rows + 2);
    world_free(w);
}

/* The target's message that cancels the move may be lost. */
static void test_source_resumes_as_soon_as_the_move_is_cancelled(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3;

    move(w, host, to);
    world_until(w, world_running(w, "db") == 0, 5 * KITH_SEC);
    w->nodes[host].cut_from[to] = w->nodes[to].cut_from[host] = true;
    move(w, host, host);
    world_until(w, world_running_on(w, host, "db") == 1, KITH_SEC);
    world_free(w);
}

static void test_no_move_to_a_drained_host(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3;

    ask(w, 0, (struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str(w->nodes[to].name)});
    move(w, 0, to);
    assert_true(world_refused(w, "is drained: run `kith host undrain"));
    world_run(w, 20 * KITH_SEC);
    assert_null(strstr(buf_cstr(&w->log), "signal 15 db"));
    world_free(w);
}

/* As on a host that was reinstalled and kept its data directory. */
static void test_data_that_a_move_sets_aside_are_listed(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3;
    struct effect_start earlier = {
        .instance = {{1}}, .service = bytes_str("db"), .slot = bytes_str("0"), .has_lineage = true};

    assert_null(sim_data_dirs_on_start(w->data_dirs, to, &earlier, &(struct event_started){0}));
    move(w, 0, to);
    world_until(w, is_at(w, to), 5 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    assert_int_equal(world_events(w, to, "data-aside", "retains"), 1);
    assert_int_equal(left_over(w, to), 1);
    world_free(w);
}

/* Its rows are of higher epochs than one move makes, and name the copy that the data have left. */
static void test_a_host_that_missed_a_move_does_not_undo_it(void **state)
{
    (void)state;
    unsigned host;
    struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
    unsigned to = (host + 1) % 3, deaf = (host + 2) % 3;

    for (unsigned k = 0; k < 3; k++)
        w->nodes[deaf].cut_from[k] = w->nodes[k].cut_from[deaf] = k != deaf;
    for (unsigned k = 0; k < 5; k++) {
        move(w, deaf, to);
        assert_true(world_done(w));
    }
    move(w, host, to);
    world_until(w, world_running_on(w, to, "db") == 1, 5 * KITH_SEC);
    size_t moved = world_log_end(w);

    for (unsigned k = 0; k < 3; k++) {
        world_heal(w, deaf, k);
        world_revive(w, k);
    }
    for (kith_time until_us = w->now_us + 5 * KITH_SEC; w->now_us < until_us;
         world_pass(w, KITH_MS))
        assert_true(ulid_equal(&service_first_placement(world_service(w, host, "db"))->row.node,
                               &w->nodes[to].id));
    assert_true(is_at(w, to));
    assert_int_equal(world_logged(w, "start db", moved), 0);
    assert_int_equal(world_logged(w, "bring db", moved), 0);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

/* The source keeps its copy, because the service is removed before it is healthy on the target. */
static void test_a_recreated_service_returns_to_the_target_of_its_move(void **state)
{
    (void)state;
    for (unsigned to = 0; to < 2; to++) {
        unsigned host, from = 1 - to;
        struct world *w = with_db(DATA_KIND_PERSISTENT, &host);
        struct service_spec spec = world_spec("db", 1, NULL);

        move(w, 0, from);
        world_pass(w, 30 * KITH_SEC);
        w->nodes[to].ails = "db";
        move(w, 0, to);
        world_until(w, world_running_on(w, to, "db"), 5 * KITH_SEC);
        world_pass(w, KITH_SEC);
        world_restart(w, from); /* its row is now the newer one */
        world_change(w, to, COMMAND_KIND_RM, "db", 0, false);
        world_pass(w, 2 * KITH_MIN);
        assert_int_equal(sim_data_dirs_count(w->data_dirs, from), 1);
        w->nodes[to].ails = NULL;
        spec.data = DATA_KIND_PERSISTENT;
        world_apply(w, 0, &spec, 1);
        world_until(w, is_at(w, to), KITH_MIN);
        assert_null(strstr(buf_cstr(&w->log), "WRONG"));
        world_free(w);
    }
}

/* In a stack, the directory does not have the name of its service. */
static void test_a_restart_keeps_the_handed_over_directory_of_a_stack(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("shop-db", 1, NULL);

    spec.data = DATA_KIND_PERSISTENT;
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str("db")};
    spec.container.image = bytes_str("db");
    struct deployment shop = {
        .stack = spec.stack.name, .bundles = &(struct bundle){0}, .bundles_n = 1};

    assert_non_null(world_question(
        w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &shop}));
    world_pass(w, 30 * KITH_SEC);
    unsigned from = world_host_of(w, "shop-db"), to = (from + 1) % 3;

    ask(w, from,
        (struct change){
            .kind = COMMAND_KIND_MOVE, .service = spec.name, .node = bytes_str(w->nodes[to].name)});
    world_until(w,
                ulid_equal(&service_first_placement(world_service(w, from, "shop-db"))->row.node,
                           &w->nodes[to].id),
                5 * KITH_SEC);
    world_restart(w, to);
    world_pass(w, KITH_MIN);
    assert_int_equal(world_running_on(w, to, "shop-db"), 1);
    assert_null(strstr(buf_cstr(&w->log), "WRONG"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slot_moves_with_its_data),
        cmocka_unit_test(test_slot_keeps_running_if_its_move_fails),
        cmocka_unit_test(test_source_resumes_when_the_target_is_lost),
        cmocka_unit_test(test_a_move_waits_for_the_data),
        cmocka_unit_test(test_stateless_move_has_no_downtime),
        cmocka_unit_test(test_abandoning_data_needs_an_explicit_empty_move),
        cmocka_unit_test(test_a_drained_host_is_empty_and_used_again),
        cmocka_unit_test(test_drains_in_a_chain_leave_one_copy),
        cmocka_unit_test(test_a_host_that_leaves_places_nothing_on_itself),
        cmocka_unit_test(test_source_resumes_as_soon_as_the_move_is_cancelled),
        cmocka_unit_test(test_no_move_to_a_drained_host),
        cmocka_unit_test(test_data_that_a_move_sets_aside_are_listed),
        cmocka_unit_test(test_a_host_that_missed_a_move_does_not_undo_it),
        cmocka_unit_test(test_a_recreated_service_returns_to_the_target_of_its_move),
        cmocka_unit_test(test_a_restart_keeps_the_handed_over_directory_of_a_stack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
