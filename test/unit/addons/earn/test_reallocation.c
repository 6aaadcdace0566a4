#include "addons/earn/reallocation.h"

#include "test.h"

#define NEVER    (-1)
#define CAPACITY 20

static const int64_t before[PROTOCOLS] = {5, 5, 5, 5}, after[PROTOCOLS] = {8, 1, 9, 2};

struct world {
    int64_t counts[PROTOCOLS];
    struct buf journal;
    int fails_step; /* the step that fails after taking effect */
    int dies_at;    /* after so many chores */
    int refuses_at; /* the chore with this number has no effect */
    int steps, chores;
};

static const char *perform(struct world *w, const struct reallocation *r, struct move_task c)
{
    int64_t sum = 0;

    if (w->chores++ == w->refuses_at)
        return "refused";
    if (c.kind == MOVE_TASK_STORE) {
        buf_reset(&w->journal);
        stored_write(&w->journal, reallocation_fields, r);
        return NULL;
    }
    w->counts[c.step->protocol] = c.kind == MOVE_TASK_DO ? c.step->to : c.step->from;
    for (size_t i = 0; i < PROTOCOLS; i++)
        sum += w->counts[i];
    assert_true(sum <= CAPACITY || w->refuses_at != NEVER);
    return c.kind == MOVE_TASK_DO && w->steps++ == w->fails_step ? "it is not healthy" : NULL;
}

static void run(struct world *w, struct reallocation *r)
{
    int chores = 0;

    for (struct move_task c; (c = reallocation_next(r)).kind != MOVE_TASK_NONE;) {
        if (w->chores == w->dies_at) {
            w->dies_at = NEVER;
            return;
        }
        assert_true(++chores <= 3 * PROTOCOLS + 2); /* the move neither waits nor loops */
        reallocation_report(r, perform(w, r, c));
    }
}

/* Runs a move with these faults, including recovery from the journal by the next process. Returns the outcome. */
static int64_t story(int fails_step, int dies_at, int refuses_at)
{
    struct world w = {{5, 5, 5, 5}, {0}, fails_step, dies_at, refuses_at, 0, 0};
    struct reallocation r = {0};

    for (int64_t i = 0; i < PROTOCOLS; i++)
        reallocation_add(&r, &(struct pool_step){.protocol = i, .from = before[i], .to = after[i]});
    reallocation_begin(&r, "to earn more", 1);
    run(&w, &r);
    for (int tries = 0; stored_read(&r, sizeof(r), reallocation_fields, buf_bytes(&w.journal)) &&
                        reallocation_is_open(&r);
         tries++) {
        assert_true(tries < 3);
        reallocation_recover(&r);
        run(&w, &r);
    }
    assert_memory_equal(w.counts, r.state == MOVE_DONE ? after : before, sizeof(w.counts));
    buf_deinit(&w.journal);
    return r.state;
}

static void test_all_steps_succeed(void **state)
{
    (void)state;
    assert_int_equal(story(NEVER, NEVER, NEVER), MOVE_DONE);
}

static void test_each_step_fails(void **state)
{
    (void)state;
    for (int k = 0; k < PROTOCOLS; k++)
        assert_int_equal(story(k, NEVER, NEVER), MOVE_UNDONE);
}

static void test_recovery_from_a_crash_at_each_point(void **state)
{
    (void)state;
    for (int at = 1; at <= 2 * PROTOCOLS; at++)
        assert_int_equal(story(NEVER, at, NEVER), MOVE_UNDONE);
}

static void test_combined_failures_crashes_and_refusals(void **state)
{
    (void)state;
    for (int k = 0; k < PROTOCOLS; k++) {
        for (int dies_at = NEVER; dies_at < 20; dies_at++) {
            for (int refuses_at = NEVER; refuses_at < 20; refuses_at++) {
                int64_t end = story(k, dies_at, refuses_at);

                assert_int_equal(end, dies_at && refuses_at ? MOVE_UNDONE : MOVE_NONE);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_steps_succeed), cmocka_unit_test(test_each_step_fails),
        cmocka_unit_test(test_recovery_from_a_crash_at_each_point),
        cmocka_unit_test(test_combined_failures_crashes_and_refusals)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
