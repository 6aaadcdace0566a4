#include "core/control/healing/slot_watch.h"

#include "test.h"

struct life {
    struct slot_watches all;
    struct slot_now now;
    kith_time now_us;
    const struct slot_watch *last;
};

static struct life begin(enum instance_state state)
{
    struct life l = {.now_us = 1000 * KITH_MIN};

    l.now = (struct slot_now){.service = {{1}}, .instance = {{2}}, .slot = slot_ordinal(0)};
    l.now.state = state;
    l.now.well = state == INSTANCE_STATE_RUNNING;
    return l;
}

enum trouble { SLOT_FINE, SLOT_CRASHES, SLOT_HANGS };

static enum trouble trouble(const struct life *l)
{
    const struct slot_watch *w = l->all.items;

    if (!l->all.count)
        return SLOT_FINE;
    if (slot_watch_crashes(w))
        return SLOT_CRASHES;
    return slot_watch_hangs(w, SLOT_WATCH_ILL, l->now_us) ? SLOT_HANGS : SLOT_FINE;
}

static enum trouble live(struct life *l, enum instance_state state, unsigned seconds)
{
    l->now.state = state;
    l->now.well = state == INSTANCE_STATE_RUNNING;
    for (; seconds; seconds--, l->now_us += KITH_SEC) {
        l->last = slot_watch_look(&l->all, &l->now, /* keep= */ false, l->now_us);
        slot_watch_sweep(&l->all, l->now_us);
    }
    return trouble(l);
}

static void nothing_is_kept_of_what_is_well(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    live(&l, INSTANCE_STATE_RUNNING, 100);
    assert_true(!l.last && !l.all.items);
    assert_int_equal(live(&l, INSTANCE_STATE_STOPPING, 10), SLOT_FINE); /* as a person wants it */
    assert_int_equal(l.all.count, 0);
}

static void checks_that_fail_for_long_are_trouble(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 15), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 2), SLOT_FINE); /* that is no recovery */
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 5), SLOT_HANGS);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 20), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 10), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 200), SLOT_FINE);
    assert_int_equal(l.all.count, 0);
    slot_watches_deinit(&l.all);
}

static void three_ends_in_a_while_are_trouble(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 5), SLOT_FINE);
        l.now.ends++;
        assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), i == 2 ? SLOT_CRASHES : SLOT_FINE);
    }
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 20), SLOT_FINE);
    live(&l, INSTANCE_STATE_RUNNING, 400); /* long ago */
    l.now.ends++;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    slot_watches_deinit(&l.all);
}

/* Checks that pass for a while have not failed in a row. */
static void a_pause_between_begins_anew(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 7), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 8), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 19), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 3), SLOT_HANGS);
    slot_watches_deinit(&l.all);
}

/* It hangs, ends, and does not get well any more: no end by itself, nor checks that failed after they had passed. */
static void one_that_ended_sick_has_its_time_to_start(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    live(&l, INSTANCE_STATE_UNHEALTHY, 5);
    l.now.ends++;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_STARTING, 290), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_STARTING, 20), SLOT_HANGS);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 20), SLOT_FINE);
    slot_watches_deinit(&l.all);
}

/* Whoever decides now was not there: rows tell. One that starts for the first time may take as long as it likes. */
static void trouble_before_is_read_off_rows(void **unused)
{
    struct life moved = begin(INSTANCE_STATE_STARTING), ended = moved, first = moved;

    (void)unused;
    moved.now.failed = true;
    assert_int_equal(live(&moved, INSTANCE_STATE_STARTING, 290), SLOT_FINE);
    assert_int_equal(live(&moved, INSTANCE_STATE_STARTING, 20), SLOT_HANGS);
    ended.now.ends = 1;
    assert_int_equal(live(&ended, INSTANCE_STATE_STARTING, 310), SLOT_HANGS);
    assert_int_equal(live(&first, INSTANCE_STATE_STARTING, 3000), SLOT_FINE);
    slot_watches_deinit(&moved.all);
    slot_watches_deinit(&ended.all);
    slot_watches_deinit(&first.all);
}

/* Moves, commands and lost hosts begin others: nothing of that is an end by itself. */
static void another_instance_is_no_end(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    for (unsigned i = 0; i < 5; i++) {
        l.now.instance.b[0]++;
        assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
        assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 3), SLOT_FINE);
    }
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 3), SLOT_FINE);
    slot_watches_deinit(&l.all);
}

/* It was started often in its long life: that is none of today's ends. */
static void former_restarts_count_once(void **unused)
{
    struct life l = begin(INSTANCE_STATE_PENDING);

    (void)unused;
    l.now.ends = 70;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    l.now.ends = 72;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 1), SLOT_CRASHES);
    slot_watches_deinit(&l.all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_kept_of_what_is_well),
        cmocka_unit_test(checks_that_fail_for_long_are_trouble),
        cmocka_unit_test(three_ends_in_a_while_are_trouble),
        cmocka_unit_test(a_pause_between_begins_anew),
        cmocka_unit_test(one_that_ended_sick_has_its_time_to_start),
        cmocka_unit_test(trouble_before_is_read_off_rows),
        cmocka_unit_test(another_instance_is_no_end),
        cmocka_unit_test(former_restarts_count_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
