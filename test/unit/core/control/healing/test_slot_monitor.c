#include "core/control/healing/slot_monitor.h"

#include "test.h"

struct life {
    struct slot_monitors all;
    struct slot_sample now;
    kith_time now_us;
    const struct slot_monitor *last;
};

static struct life begin(enum instance_state state)
{
    struct life l = {.now_us = 1000 * KITH_MIN};

    l.now = (struct slot_sample){.service = {{1}}, .instance = {{2}}, .slot = slot_ordinal(0)};
    l.now.state = state;
    l.now.healthy = state == INSTANCE_STATE_RUNNING;
    return l;
}

enum trouble { SLOT_FINE, SLOT_CRASHES, SLOT_HANGS };

static enum trouble trouble(const struct life *l)
{
    const struct slot_monitor *w = l->all.items;

    if (!l->all.count)
        return SLOT_FINE;
    if (slot_monitor_is_crash_looping(w))
        return SLOT_CRASHES;
    return slot_monitor_is_hung(w, SLOT_MONITOR_HUNG_AFTER, l->now_us) ? SLOT_HANGS : SLOT_FINE;
}

static enum trouble live(struct life *l, enum instance_state state, unsigned seconds)
{
    l->now.state = state;
    l->now.healthy = state == INSTANCE_STATE_RUNNING;
    for (; seconds; seconds--, l->now_us += KITH_SEC) {
        l->last = slot_monitor_update(&l->all, &l->now, /* keep= */ false, l->now_us);
        slot_monitor_sweep(&l->all, l->now_us);
    }
    return trouble(l);
}

static void healthy_slots_keep_no_state(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    live(&l, INSTANCE_STATE_RUNNING, 100);
    assert_true(!l.last && !l.all.items);
    assert_int_equal(live(&l, INSTANCE_STATE_STOPPING, 10), SLOT_FINE); /* an intentional stop */
    assert_int_equal(l.all.count, 0);
}

static void prolonged_check_failures_are_a_fault(void **unused)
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
    slot_monitors_deinit(&l.all);
}

static void three_exits_within_the_window_are_a_fault(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 5), SLOT_FINE);
        l.now.exits++;
        assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), i == 2 ? SLOT_CRASHES : SLOT_FINE);
    }
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 20), SLOT_FINE);
    live(&l, INSTANCE_STATE_RUNNING, 400); /* long ago */
    l.now.exits++;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    slot_monitors_deinit(&l.all);
}

/* Failures are not consecutive if checks pass for a while in between. */
static void healthy_interval_resets_the_failure_timer(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 7), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 8), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 19), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 3), SLOT_HANGS);
    slot_monitors_deinit(&l.all);
}

/* The instance hangs, is stopped, and never becomes healthy again. That counts neither as a crash nor as checks
 * failing after they had passed. */
static void restart_after_a_hang_has_a_start_deadline(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    live(&l, INSTANCE_STATE_UNHEALTHY, 5);
    l.now.exits++;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_STARTING, 290), SLOT_FINE);
    assert_int_equal(live(&l, INSTANCE_STATE_STARTING, 20), SLOT_HANGS);
    assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 20), SLOT_FINE);
    slot_monitors_deinit(&l.all);
}

/* A new coordinator has only the rows to go by. A first start may take any amount of time. */
static void earlier_faults_are_derived_from_rows(void **unused)
{
    struct life moved = begin(INSTANCE_STATE_STARTING), ended = moved, first = moved;

    (void)unused;
    moved.now.previous_failed = true;
    assert_int_equal(live(&moved, INSTANCE_STATE_STARTING, 290), SLOT_FINE);
    assert_int_equal(live(&moved, INSTANCE_STATE_STARTING, 20), SLOT_HANGS);
    ended.now.exits = 1;
    assert_int_equal(live(&ended, INSTANCE_STATE_STARTING, 310), SLOT_HANGS);
    assert_int_equal(live(&first, INSTANCE_STATE_STARTING, 3000), SLOT_FINE);
    slot_monitors_deinit(&moved.all);
    slot_monitors_deinit(&ended.all);
    slot_monitors_deinit(&first.all);
}

/* Moves, commands and lost hosts create new instances. None of these is a crash. */
static void replacement_instance_is_not_a_crash(void **unused)
{
    struct life l = begin(INSTANCE_STATE_RUNNING);

    (void)unused;
    for (unsigned i = 0; i < 5; i++) {
        l.now.instance.b[0]++;
        assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
        assert_int_equal(live(&l, INSTANCE_STATE_RUNNING, 3), SLOT_FINE);
    }
    assert_int_equal(live(&l, INSTANCE_STATE_UNHEALTHY, 3), SLOT_FINE);
    slot_monitors_deinit(&l.all);
}

/* Old restarts of a long-lived instance do not count as recent crashes. */
static void former_restarts_count_once(void **unused)
{
    struct life l = begin(INSTANCE_STATE_PENDING);

    (void)unused;
    l.now.exits = 70;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 3), SLOT_FINE);
    l.now.exits = 72;
    assert_int_equal(live(&l, INSTANCE_STATE_PENDING, 1), SLOT_CRASHES);
    slot_monitors_deinit(&l.all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(healthy_slots_keep_no_state),
        cmocka_unit_test(prolonged_check_failures_are_a_fault),
        cmocka_unit_test(three_exits_within_the_window_are_a_fault),
        cmocka_unit_test(healthy_interval_resets_the_failure_timer),
        cmocka_unit_test(restart_after_a_hang_has_a_start_deadline),
        cmocka_unit_test(earlier_faults_are_derived_from_rows),
        cmocka_unit_test(replacement_instance_is_not_a_crash),
        cmocka_unit_test(former_restarts_count_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
