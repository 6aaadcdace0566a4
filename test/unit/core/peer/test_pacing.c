/* Which batches wait during a surge of broadcasts, and for how long. */
#include "core/peer/pacing.h"

#include "core/control/placement/slot_eval.h"
#include "core/peer/store_watch.h"
#include "core/wire/gen/service.h"
#include "test.h"

#include <assert.h>

#define MEMBERS  20
#define INTERVAL (MEMBERS * PACING_PER_MEMBER)
#define T0       (60 * KITH_SEC)

static_assert(PACING_MAX < SLOT_REPORT_WAIT, "a slot would be placed again");
static_assert(2 * PACING_STORE_MAX < STORE_WATCH_STALL_SAMPLES * KITH_SEC,
              "the disk would seem to hang");

static const struct paced_row own = {.routine = true, .start_related = true, .own = true},
                              others = {.routine = true, .start_related = true},
                              placement = {.start_related = true};

static enum pacing_action decide(struct pacing *p, kith_time now_us)
{
    return pacing_decide(p, /* unstored= */ true, now_us);
}

/* It has received and stored so many rows at T0, and has written one since. */
static struct pacing after(struct paced_row received, unsigned rows, size_t members)
{
    struct pacing p = {0};

    for (unsigned i = 0; i < rows; i++)
        pacing_add_row(&p, received, members, T0);
    assert_int_equal(decide(&p, T0), PACING_PUSH_AND_STORE);
    assert_true(pacing_deadline(&p) == KITH_NEVER);
    pacing_add_row(&p, own, members, T0);
    return p;
}

static struct pacing in_a_surge(void)
{
    return after(others, PACING_SURGE_ROWS, MEMBERS);
}

/* How long its row waits if `next` changes every 100 ms. Fails if the disk waits too long meanwhile. */
static kith_time wait_us(size_t members, struct paced_row next)
{
    struct pacing p = after(others, PACING_SURGE_ROWS, members);
    kith_time now_us = T0, stored_us = T0;
    enum pacing_action action;

    while (now_us < T0 + 2 * PACING_MAX && (action = decide(&p, now_us)) != PACING_PUSH_AND_STORE) {
        stored_us = action == PACING_STORE ? now_us : stored_us;
        assert_true(now_us - stored_us < PACING_STORE_MAX);
        now_us += 100 * KITH_MS;
        pacing_add_row(&p, next, members, now_us);
    }
    return now_us - T0;
}

static void own_rows_wait_while_more_are_likely_up_to_the_interval(void **state)
{
    (void)state;
    assert_int_equal(wait_us(MEMBERS, own), INTERVAL);
    assert_int_equal(wait_us(MEMBERS, placement), INTERVAL);
    assert_int_equal(wait_us(1000, own), PACING_MAX);
    assert_int_equal(wait_us(1000, others), PACING_SURGE_LINGER);
}

static void on_an_overloaded_host_one_start_begins_a_longer_surge(void **state)
{
    struct pacing large = {.lag_us = KITH_SEC}, small = large;

    (void)state;
    pacing_add_row(&large, own, 1000, T0);
    assert_int_not_equal(decide(&large, T0), PACING_PUSH_AND_STORE);
    assert_int_equal(pacing_deadline(&large),
                     T0 + PACING_SURGE_LINGER + PACING_LAG_FACTOR * KITH_SEC);
    pacing_add_row(&large, (struct paced_row){.own = true}, 1000, T0); /* a failure */
    assert_int_equal(decide(&large, T0), PACING_PUSH_AND_STORE);

    pacing_add_row(&small, own, PACING_SURGE_MEMBERS - 1, T0);
    assert_int_equal(decide(&small, T0), PACING_PUSH_AND_STORE);
}

static void nothing_waits_without_a_surge(void **state)
{
    struct pacing few_rows = after(others, PACING_SURGE_ROWS - 2, MEMBERS);
    struct pacing few_members = after(others, 1000, PACING_SURGE_MEMBERS - 1);
    struct pacing other_rows = after((struct paced_row){0}, 1000, MEMBERS);

    (void)state;
    assert_int_equal(decide(&few_rows, T0), PACING_PUSH_AND_STORE);
    assert_int_equal(decide(&few_members, T0), PACING_PUSH_AND_STORE);
    assert_int_equal(decide(&other_rows, T0), PACING_PUSH_AND_STORE);
}

static void the_last_start_ends_the_wait_once(void **state)
{
    struct pacing current = in_a_surge(), behind = current;

    (void)state;
    assert_true(pacing_take_progress(&current, T0));
    pacing_expect_starts(&current, true);
    pacing_add_row(&current, others, MEMBERS, T0);
    assert_false(pacing_take_progress(&current, T0));
    assert_int_equal(decide(&current, T0), PACING_WAIT);
    pacing_add_row(&current, placement, MEMBERS, T0);
    assert_true(pacing_take_progress(&current, T0));
    pacing_expect_starts(&current, false);
    assert_int_equal(decide(&current, T0), PACING_PUSH_AND_STORE);
    pacing_add_row(&current, own, MEMBERS, T0);
    pacing_expect_starts(&current, false);
    assert_int_equal(decide(&current, T0), PACING_WAIT);

    pacing_record_backlog(&behind, T0);
    pacing_expect_starts(&behind, true);
    pacing_expect_starts(&behind, false);
    assert_int_equal(decide(&behind, T0), PACING_PUSH_AND_STORE);
}

static void the_wait_ends_with_the_surge(void **state)
{
    struct pacing p = after(others, PACING_SURGE_ROWS, 1000);

    (void)state;
    assert_int_equal(decide(&p, T0), PACING_WAIT);
    assert_true(pacing_deadline(&p) == T0 + PACING_SURGE_LINGER);
    pacing_suspend(&p);
    assert_true(pacing_deadline(&p) == KITH_NEVER);
    assert_int_equal(decide(&p, T0 + PACING_SURGE_LINGER - 1), PACING_WAIT);
    assert_int_equal(decide(&p, T0 + PACING_SURGE_LINGER), PACING_PUSH_AND_STORE);
    assert_true(pacing_deadline(&p) == KITH_NEVER);
}

static void a_backlog_continues_a_recent_surge_but_starts_none(void **state)
{
    struct pacing p = after(others, PACING_SURGE_ROWS, 1000);
    kith_time late_us = T0 + PACING_RESUME_WINDOW;

    (void)state;
    pacing_record_backlog(&p, T0 + KITH_SEC);
    assert_int_equal(decide(&p, T0 + PACING_SURGE_LINGER), PACING_WAIT);
    assert_int_equal(decide(&p, T0 + KITH_SEC + PACING_SURGE_LINGER), PACING_PUSH_AND_STORE);
    pacing_record_backlog(&p, late_us - 1);
    assert_true(p.surge_until_us > late_us);
    late_us += PACING_SURGE_LINGER;
    pacing_record_backlog(&p, late_us);
    pacing_add_row(&p, own, 1000, late_us);
    assert_int_equal(decide(&p, late_us), PACING_PUSH_AND_STORE);
}

static void rows_of_others_are_stored_together(void **state)
{
    struct pacing p = {0};

    (void)state;
    for (unsigned i = 0; i <= PACING_SURGE_ROWS; i++)
        pacing_add_row(&p, others, MEMBERS, T0);
    assert_int_equal(decide(&p, T0), PACING_PUSH_AND_STORE);
    assert_int_equal(pacing_decide(&p, /* unstored= */ false, T0 + 1), PACING_WAIT);
    assert_true(pacing_deadline(&p) == KITH_NEVER);
    assert_int_equal(decide(&p, T0 + 2), PACING_WAIT);
    assert_true(pacing_deadline(&p) == T0 + PACING_SURGE_LINGER);
}

static void an_urgent_row_ends_one_wait(void **state)
{
    static const struct paced_row urgent[] = {{.own = true}, {.member_changed = true}};

    (void)state;
    for (size_t i = 0; i < sizeof urgent / sizeof *urgent; i++) {
        struct pacing p = in_a_surge();

        pacing_add_row(&p, urgent[i], MEMBERS, T0 + 1);
        pacing_add_row(&p, own, MEMBERS, T0 + 1);
        assert_int_equal(decide(&p, T0 + 1), PACING_PUSH_AND_STORE);
        pacing_add_row(&p, own, MEMBERS, T0 + 2);
        assert_int_equal(decide(&p, T0 + 2), PACING_WAIT);
    }
}

static enum pacing_action decide_with(struct pacing *p, enum effect_kind kind, uint64_t wait)
{
    struct effect effect = {.kind = kind, .wait = wait};

    pacing_check_effects(p, &(struct effects){.items = &effect, .count = 1}, /* token= */ 7);
    return decide(p, T0 + 1);
}

static void no_effect_waits_for_the_interval(void **state)
{
    struct pacing p = in_a_surge();

    (void)state;
    assert_int_equal(decide_with(&p, EFFECT_REPLY, 6), PACING_WAIT); /* its batch has left */
    assert_int_equal(decide_with(&p, EFFECT_START, 7), PACING_STORE);
    assert_int_equal(pacing_decide(&p, /* unstored= */ false, T0 + 1), PACING_WAIT);
    assert_true(pacing_deadline(&p) ==
                T0 + PACING_SURGE_LINGER); /* the stored row is still to be sent */
    assert_int_equal(decide_with(&p, EFFECT_REPLY, 7), PACING_PUSH_AND_STORE);
}

static bool is_routine(struct instance_row instance)
{
    struct buf value = {0};

    instance.service.b[0] = 1;
    instance_row_encode(&value, &instance);
    bool routine =
        pacing_classify(&(struct row){.table = TABLE_ID_INSTANCE, .value = buf_bytes(&value)})
            .routine;

    buf_deinit(&value);
    return routine;
}

static void only_first_starts_are_routine(void **state)
{
    const enum instance_state running = INSTANCE_STATE_RUNNING;

    (void)state;
    for (enum instance_state s = INSTANCE_STATE_PENDING; s <= INSTANCE_STATE_REFUSED; s++)
        assert_int_equal(is_routine((struct instance_row){.state = s}), s <= running);
    assert_false(is_routine((struct instance_row){.state = INSTANCE_STATE_PENDING, .exits = 1}));
    assert_false(is_routine((struct instance_row){.state = running, .restarts = 1}));
    assert_false(is_routine((struct instance_row){.state = running, .yielding = true}));
    assert_false(is_routine((struct instance_row){.state = running, .relinquished = true}));
    assert_false(is_routine((struct instance_row){.state = running, .unreachable_dep = {{1}}}));
    assert_false(pacing_classify(&(struct row){.table = TABLE_ID_PLACEMENT}).routine);
    assert_false(
        pacing_classify(&(struct row){.table = TABLE_ID_INSTANCE, .flags = ROW_TOMBSTONE}).routine);
}

static void services_count_towards_a_surge_and_coordinates_only_wait(void **state)
{
    struct paced_row service = pacing_classify(&(struct row){.table = TABLE_ID_SERVICE}),
                     coordinates = pacing_classify(&(struct row){.table = TABLE_ID_COORD});

    (void)state;
    assert_true(service.start_related && !service.routine);
    assert_true(coordinates.routine && !coordinates.start_related);
}

static void placements_begin_a_surge_but_never_wait(void **state)
{
    struct pacing p = after(placement, PACING_SURGE_ROWS, MEMBERS);

    (void)state;
    assert_int_equal(decide(&p, T0), PACING_WAIT);
    pacing_add_row(&p, placement, MEMBERS, T0);
    assert_int_equal(decide(&p, T0), PACING_STORE);
    pacing_add_row(&p, (struct paced_row){.start_related = true, .own = true}, MEMBERS, T0);
    assert_int_equal(decide(&p, T0), PACING_PUSH_AND_STORE);
}

static void slow_rows_and_a_backlog_keep_a_surge_going(void **state)
{
    struct pacing p = after(others, PACING_SURGE_ROWS, 1000);
    kith_time now_us = T0, pushed_us = 0;

    (void)state;
    for (; now_us < T0 + 3 * PACING_RESUME_WINDOW; now_us += KITH_SEC) {
        pacing_record_backlog(&p, now_us);
        pacing_add_row(&p, others, 1000, now_us);
        if (decide(&p, now_us) == PACING_PUSH_AND_STORE && pushed_us == 0)
            pushed_us = now_us;
        assert_true(p.surge_until_us > now_us);
    }
    assert_int_equal(pushed_us - T0, PACING_BACKLOG_MAX);
    for (kith_time end_us = now_us + 2 * PACING_RESUME_WINDOW; now_us < end_us; now_us += KITH_SEC)
        pacing_add_row(&p, others, 1000, now_us);
    assert_true(p.surge_until_us < now_us);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(own_rows_wait_while_more_are_likely_up_to_the_interval),
        cmocka_unit_test(on_an_overloaded_host_one_start_begins_a_longer_surge),
        cmocka_unit_test(nothing_waits_without_a_surge),
        cmocka_unit_test(the_last_start_ends_the_wait_once),
        cmocka_unit_test(the_wait_ends_with_the_surge),
        cmocka_unit_test(a_backlog_continues_a_recent_surge_but_starts_none),
        cmocka_unit_test(rows_of_others_are_stored_together),
        cmocka_unit_test(an_urgent_row_ends_one_wait),
        cmocka_unit_test(no_effect_waits_for_the_interval),
        cmocka_unit_test(only_first_starts_are_routine),
        cmocka_unit_test(services_count_towards_a_surge_and_coordinates_only_wait),
        cmocka_unit_test(placements_begin_a_surge_but_never_wait),
        cmocka_unit_test(slow_rows_and_a_backlog_keep_a_surge_going),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
