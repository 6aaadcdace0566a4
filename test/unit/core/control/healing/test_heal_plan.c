#include "core/control/healing/heal_plan.h"

#include "test.h"

static const struct heal_step steps[] = {{.action = HEAL_ACTION_RESTART, .within_ms = 60000},
                                         {.action = HEAL_ACTION_MOVE, .within_ms = 60000}};
static const struct heal_flow flow = {.name = {(const uint8_t *)"hung", 4},
                                      .steps = steps,
                                      .steps_n = 2,
                                      .budget = 3,
                                      .per_ms = 3600000};

struct story {
    struct heal_row row;
    struct heal_try tries[HEAL_ROW_TRIES_MAX_ITEMS];
    int64_t now_ms, well_ms; /* since then; 0: it is ill */
    bool waits, refuses;
    uint32_t acted[16], acted_n;
};

static struct story begin(void)
{
    struct story s = {.now_ms = 1000000000};

    heal_begin(&s.row, &flow, s.now_ms);
    return s;
}

static enum heal_next look(struct story *s)
{
    const struct heal_sight sight = {.how = s->well_ms ? HEAL_HEALTHY : HEAL_UNHEALTHY,
                                     .since_ms = s->well_ms,
                                     .waits = s->waits};

    return heal_decide(&flow, &s->row, &sight, heal_spent(&flow, &s->row, s->now_ms), s->now_ms);
}

/* Looked at every second, as healing does. */
static void live(struct story *s, unsigned seconds)
{
    for (; seconds; seconds--, s->now_ms += 1000) {
        while (look(s) == HEAL_ACTS) {
            s->acted[s->acted_n++] = flow.steps[s->row.step].action;
            heal_took(&s->row, &(struct heal_try){.at_ms = s->now_ms, .refused = s->refuses},
                      s->tries);
        }
    }
}

static void a_step_has_its_time_before_the_next(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 60);
    assert_true(s.acted_n == 1 && s.acted[0] == HEAL_ACTION_RESTART);
    live(&s, 2);
    assert_true(s.acted_n == 2 && s.acted[1] == HEAL_ACTION_MOVE);
    live(&s, 58);
    assert_int_equal(s.row.state, HEAL_STATE_WORKING);
    live(&s, 3);
    assert_true(s.row.state == HEAL_STATE_FAILED && s.acted_n == 2 && !s.row.over_ms);
}

static void it_is_mended_once_it_stays_well(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 5);
    s.well_ms = s.now_ms;
    live(&s, HEAL_SETTLE_MS / 1000);
    assert_int_equal(s.row.state, HEAL_STATE_WORKING);
    live(&s, 1);
    assert_true(s.row.state == HEAL_STATE_MENDED && s.row.over_ms && s.acted_n == 1);
    live(&s, 1000);
    assert_int_equal(s.acted_n, 1);
}

static void what_did_not_last_is_not_done_again_first(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 5);
    s.well_ms = s.now_ms;
    live(&s, 100);
    s.well_ms = 0;
    heal_begin(&s.row, &flow, s.now_ms);
    live(&s, 1);
    assert_true(s.acted_n == 2 && s.acted[1] == HEAL_ACTION_MOVE);

    s = begin(); /* and after a long time it is another matter */
    live(&s, 5);
    s.well_ms = s.now_ms;
    live(&s, HEAL_LASTS_MS / 1000 + 100);
    s.well_ms = 0;
    heal_begin(&s.row, &flow, s.now_ms);
    live(&s, 1);
    assert_true(s.acted_n == 2 && s.acted[1] == HEAL_ACTION_RESTART);
}

static void what_is_refused_takes_no_time_and_no_budget(void **unused)
{
    struct story s = begin();

    (void)unused;
    s.refuses = true;
    live(&s, 1);
    assert_int_equal(s.acted_n, 2);
    assert_int_equal(heal_spent(&flow, &s.row, s.now_ms), 0);
    assert_int_equal(s.row.state, HEAL_STATE_FAILED);
}

/* All is tried again after half an hour, as far as the budget goes. */
static void the_budget_holds(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 40 * 60);
    assert_true(s.acted_n == 3 && s.row.state == HEAL_STATE_HELD);
    live(&s, 25 * 60);
    assert_int_equal(s.acted_n, 4);
}

static void what_it_relies_on_comes_first(void **unused)
{
    struct story s = begin();

    (void)unused;
    s.waits = true;
    live(&s, 300);
    assert_true(!s.acted_n && s.row.state == HEAL_STATE_HELD);
    s.well_ms = s.now_ms;
    live(&s, 30);
    assert_true(!s.acted_n && s.row.state == HEAL_STATE_PASSED);
}

/* The row has room for so many, and the last ones are what counts. */
static void old_steps_make_room(void **unused)
{
    struct story s = begin();
    int64_t first_ms = s.now_ms;

    (void)unused;
    for (unsigned i = 0; i < HEAL_ROW_TRIES_MAX_ITEMS + 3; i++) {
        heal_took(&s.row, &(struct heal_try){.at_ms = s.now_ms}, s.tries);
        s.now_ms += 1000;
    }
    assert_int_equal(s.row.tries_n, HEAL_ROW_TRIES_MAX_ITEMS);
    assert_int_equal(s.row.tries[0].at_ms, first_ms + 3000);
    assert_int_equal(s.row.tries[HEAL_ROW_TRIES_MAX_ITEMS - 1].at_ms, s.now_ms - 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_has_its_time_before_the_next),
        cmocka_unit_test(it_is_mended_once_it_stays_well),
        cmocka_unit_test(what_did_not_last_is_not_done_again_first),
        cmocka_unit_test(what_is_refused_takes_no_time_and_no_budget),
        cmocka_unit_test(the_budget_holds),
        cmocka_unit_test(what_it_relies_on_comes_first),
        cmocka_unit_test(old_steps_make_room),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
