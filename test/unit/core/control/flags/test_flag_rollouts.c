/* Roll-outs on three hosts, in virtual time. */
#include "core/control/flags/flag_rollouts.h"

#include "world.h"

#include "core/flags/flag_pack.h"
#include "test.h"

#include <stdio.h>

#define USERS    10000u
#define REQUESTS 200u /* a second on each host */

static struct world *world;
static struct arena mem;
static struct rng rng;
static bool touched[USERS];
static const struct flag_value yes = {{(const uint8_t *)"true", 4}, 1};
static const uint32_t steps[] = {50000, 500000, FLAG_PPM};
static struct flag_spec spec;

static void request(unsigned host, enum wire_kind kind, const void *message)
{
    struct buf payload = {0};

    wire_encode(&payload, frame_kind(kind)->type, message);
    world_request(world, host, kind, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void put(unsigned host, bool restart)
{
    request(host, WIRE_PUT_FLAGS,
            &(struct put_flags){.flags = &spec, .flags_n = 1, .restart = restart});
    world_pass(world, 10 * KITH_MS);
}

static int begin(void **state)
{
    (void)state;
    world = world_new(3);
    rng_seed(&rng, 7);
    spec = (struct flag_spec){.name = bytes_str("new"),
                              .value = {.text = bytes_str("false")},
                              .rollout = {.values = &yes,
                                          .values_n = 1,
                                          .steps = steps,
                                          .steps_n = 3,
                                          .min_step_ms = 600000,
                                          .min_reports = 100}};
    put(0, /* restart= */ false);
    assert_int_equal(world->reply_kind, WIRE_DONE);
    return 0;
}

static int end(void **state)
{
    (void)state;
    world_free(world);
    arena_deinit(&mem);
    return 0;
}

static struct flag_state seen_by(unsigned host)
{
    struct flag_state flag;

    assert_true(flag_rows_get(world->nodes[host].state, spec.name, &flag, &mem));
    return flag;
}

/* A second of an application that reads the flag on this host, and reports each request. */
static void serve(unsigned host, unsigned old_percent, unsigned new_percent)
{
    struct flag_state flag = seen_by(host);
    struct flag_words words = flag_pack(&flag.row.spec, &flag.progress, bytes_str("a"), &mem);
    struct flag_report *reports = arena_array(&mem, REQUESTS, sizeof(*reports));

    for (unsigned i = 0; i < REQUESTS; i++) {
        unsigned number = (unsigned)(rng_u64(&rng) % USERS);
        struct bytes user = bytes_str(arena_printf(&mem, "u%u", number));
        struct flag_choice choice;

        assert_true(flag_choose(
            words, &(struct flag_context){.user = (const char *)user.data, .user_len = user.len},
            &choice));
        touched[number] = touched[number] || choice.bits;
        reports[i] = (struct flag_report){.user = user,
                                          .failed = rng_u64(&rng) % 100 <
                                                    (choice.bits ? new_percent : old_percent)};
    }
    request(host, WIRE_REPORT_FLAG,
            &(struct report_flag){.name = spec.name, .reports = reports, .reports_n = REQUESTS});
    assert_int_equal(world->reply_kind, WIRE_DONE);
    arena_reset(&mem);
}

static void tick(unsigned seconds)
{
    for (; seconds; seconds--) {
        for (unsigned k = 0; k < world->nodes_n; k++) {
            if (!world->nodes[k].up)
                continue;
            struct turn t = world_begin(&world->nodes[k]);

            control_on_sample(world->nodes[k].control, &t);
            world_finish(&world->nodes[k], &t);
        }
        world_pass(world, KITH_SEC);
    }
}

static void live(unsigned seconds, unsigned old_percent, unsigned new_percent)
{
    for (; seconds && seen_by(0).progress.phase == FLAG_PHASE_RUNNING; seconds--) {
        for (unsigned k = 0; k < world->nodes_n; k++)
            serve(k, old_percent, new_percent);
        tick(1);
    }
}

static void expect_everywhere(enum flag_phase phase, uint32_t step)
{
    for (unsigned k = 0; k < world->nodes_n; k++) {
        assert_int_equal(seen_by(k).progress.phase, phase);
        assert_int_equal(seen_by(k).progress.step, step);
    }
}

static void test_doubled_error_rate_rolls_back_within_a_minute(void **state)
{
    (void)state;
    unsigned count = 0;

    live(60, 4, 8);
    expect_everywhere(FLAG_PHASE_WITHDRAWN, 0);
    for (unsigned i = 0; i < USERS; i++)
        count += touched[i];
    assert_in_range(count, 1, USERS / 20);
    spec.description = bytes_str("the file is applied once more");
    put(1, /* restart= */ false);
    expect_everywhere(FLAG_PHASE_WITHDRAWN, 0);
    put(1, /* restart= */ true);
    tick(3);
    expect_everywhere(FLAG_PHASE_RUNNING, 0);
}

static void test_a_step_needs_its_time_and_its_reports(void **state)
{
    (void)state;
    live(1, 4, 4);
    spec.rollout.min_step_ms = 10000;
    put(2, /* restart= */ false);
    tick(15);
    expect_everywhere(FLAG_PHASE_RUNNING, 0);
    live(7, 4, 4);
    expect_everywhere(FLAG_PHASE_RUNNING, 1);
    live(15, 4, 4);
    expect_everywhere(FLAG_PHASE_COMPLETE, 2);
    request(1, WIRE_DROP_FLAG, &(struct drop_flag){.name = spec.name});
    tick(1);
    assert_null(state_first(world->nodes[0].state, TABLE_ID_FLAG, (struct bytes){0}));
    assert_null(state_first(world->nodes[0].state, TABLE_ID_FLAG_TALLY, (struct bytes){0}));
    request(1, WIRE_GET_FLAGS, &(struct get_flags){.name = spec.name});
    assert_true(world_refused(world, "there is no flag new"));
}

static void test_rollback_during_a_partition_overrides_later_steps(void **state)
{
    (void)state;
    spec.rollout.min_step_ms = 10000;
    put(0, /* restart= */ false);
    world_split(world, 1);
    for (unsigned second = 0; second < 30; second++) {
        serve(0, 0, 100);
        serve(1, 0, 0);
        serve(2, 0, 0);
        tick(1);
    }
    assert_int_equal(seen_by(0).progress.phase, FLAG_PHASE_WITHDRAWN);
    assert_int_equal(seen_by(1).progress.phase, FLAG_PHASE_COMPLETE);
    world_heal(world, 0, 1);
    world_heal(world, 0, 2);
    tick(2);
    expect_everywhere(FLAG_PHASE_WITHDRAWN, 0);
}

static uint64_t reported(void)
{
    struct flag_list list;
    struct wire_error err;

    request(0, WIRE_GET_FLAGS, &(struct get_flags){0});
    assert_int_equal(flag_list_decode(&list, buf_bytes(&world->reply), &mem, &err), 0);
    return list.flags[0].arms[0].requests + list.flags[0].arms[1].requests;
}

static void test_restarted_host_continues_counting(void **state)
{
    (void)state;
    live(2, 0, 0);
    world_crash(world, 1);
    world_restart(world, 1);
    tick(1);
    live(1, 0, 0);
    assert_int_equal(reported(), 9 * REQUESTS);
}

static void test_incompatible_flag_changes_are_rejected(void **state)
{
    (void)state;
    spec.kind = FLAG_KIND_STRING;
    put(0, /* restart= */ false);
    assert_true(world_refused(world, "is of type bool"));
    spec.name = bytes_str("a/b");
    put(0, /* restart= */ false);
    assert_true(world_refused(world, "a flag name must have"));
    world_crash(world, 2);
    world->nodes[2].older = FEATURE_LEVEL - FEATURE_FLAGS + 1;
    world_restart(world, 2);
    tick(1);
    put(0, /* restart= */ false);
    assert_true(world_refused(world, "a version without flags"));
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

/* One side ends the rollout and the other restarts it. The rollout rows do not count as a conflict. */
static void losing_flag_write_after_a_partition_is_a_conflict(void **state)
{
    struct flag_spec rolled = spec;

    (void)state;
    world_isolate(world, 2);
    spec = (struct flag_spec){.name = spec.name, .value = yes};
    put(2, /* restart= */ false);
    spec = rolled;
    put(0, /* restart= */ true);
    world_heal(world, 0, 2);
    world_heal(world, 1, 2);
    world_pass(world, KITH_SEC);
    const struct conflict_list *all =
        world_question(world, 2, WIRE_GET_CONFLICTS, &(struct get_conflicts){0});

    assert_int_equal(all->conflicts_n, 1);
    assert_true(bytes_equal_str(all->conflicts->subject, "new"));
    assert_true(bytes_equal_str(all->conflicts->lost, "true with 0 rules"));
    assert_true(bytes_equal_str(all->conflicts->current, "false with 0 rules and a canary"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(losing_flag_write_after_a_partition_is_a_conflict, begin,
                                        end),
        STORY(test_doubled_error_rate_rolls_back_within_a_minute),
        STORY(test_a_step_needs_its_time_and_its_reports),
        STORY(test_rollback_during_a_partition_overrides_later_steps),
        STORY(test_restarted_host_continues_counting),
        STORY(test_incompatible_flag_changes_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
