#include "core/control/healing/heal_plan.h"

#include "test.h"

static const struct heal_step steps[] = {{.action = HEAL_ACTION_RESTART, .timeout_ms = 60000},
                                         {.action = HEAL_ACTION_MOVE, .timeout_ms = 60000}};
static const struct heal_flow flow = {.name = {(const uint8_t *)"hung", 4},
                                      .steps = steps,
                                      .steps_n = 2,
                                      .budget = 3,
                                      .window_ms = 3600000};

struct story {
    struct heal_row row;
    struct heal_attempt tries[HEAL_ROW_ATTEMPTS_MAX_ITEMS];
    int64_t now_ms, well_ms; /* well_ms: healthy since this time; 0 if unhealthy */
    bool waits, refuses;
    uint32_t acted[16], acted_n;
};

static struct story begin(void)
{
    struct story s = {.now_ms = 1000000000};

    heal_begin(&s.row, &flow, s.now_ms);
    return s;
}

static enum heal_decision look(struct story *s)
{
    const struct heal_observation sight = {.health = s->well_ms ? HEAL_HEALTHY : HEAL_UNHEALTHY,
                                           .since_ms = s->well_ms,
                                           .blocked = s->waits};

    return heal_decide(&flow, &s->row, &sight, heal_count_recent_steps(&flow, &s->row, s->now_ms),
                       s->now_ms);
}

/* Looked at every second, as healing does. */
static void live(struct story *s, unsigned seconds)
{
    for (; seconds; seconds--, s->now_ms += 1000) {
        while (look(s) == HEAL_RUN_STEP) {
            s->acted[s->acted_n++] = flow.steps[s->row.step].action;
            heal_record_step(&s->row,
                             &(struct heal_attempt){.at_ms = s->now_ms, .refused = s->refuses},
                             s->tries);
        }
    }
}

static void next_step_waits_for_the_previous_timeout(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 60);
    assert_true(s.acted_n == 1 && s.acted[0] == HEAL_ACTION_RESTART);
    live(&s, 2);
    assert_true(s.acted_n == 2 && s.acted[1] == HEAL_ACTION_MOVE);
    live(&s, 58);
    assert_int_equal(s.row.state, HEAL_STATE_IN_PROGRESS);
    live(&s, 3);
    assert_true(s.row.state == HEAL_STATE_FAILED && s.acted_n == 2 && !s.row.resolved_ms);
}

static void remediation_succeeds_once_the_target_stays_healthy(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 5);
    s.well_ms = s.now_ms;
    live(&s, HEAL_SETTLE_MS / 1000);
    assert_int_equal(s.row.state, HEAL_STATE_IN_PROGRESS);
    live(&s, 1);
    assert_true(s.row.state == HEAL_STATE_REMEDIATED && s.row.resolved_ms && s.acted_n == 1);
    live(&s, 1000);
    assert_int_equal(s.acted_n, 1);
}

static void step_without_lasting_effect_is_not_retried_first(void **unused)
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
    live(&s, HEAL_RELAPSE_MS / 1000 + 100);
    s.well_ms = 0;
    heal_begin(&s.row, &flow, s.now_ms);
    live(&s, 1);
    assert_true(s.acted_n == 2 && s.acted[1] == HEAL_ACTION_RESTART);
}

static void refused_step_costs_no_time_or_budget(void **unused)
{
    struct story s = begin();

    (void)unused;
    s.refuses = true;
    live(&s, 1);
    assert_int_equal(s.acted_n, 2);
    assert_int_equal(heal_count_recent_steps(&flow, &s.row, s.now_ms), 0);
    assert_int_equal(s.row.state, HEAL_STATE_FAILED);
}

/* All steps are retried after half an hour, within the budget. */
static void the_budget_holds(void **unused)
{
    struct story s = begin();

    (void)unused;
    live(&s, 40 * 60);
    assert_true(s.acted_n == 3 && s.row.state == HEAL_STATE_BLOCKED);
    live(&s, 25 * 60);
    assert_int_equal(s.acted_n, 4);
}

static void remediation_waits_for_dependencies(void **unused)
{
    struct story s = begin();

    (void)unused;
    s.waits = true;
    live(&s, 300);
    assert_true(!s.acted_n && s.row.state == HEAL_STATE_BLOCKED);
    s.well_ms = s.now_ms;
    live(&s, 30);
    assert_true(!s.acted_n && s.row.state == HEAL_STATE_SELF_RESOLVED);
}

/* The row holds a limited number of steps, and the latest ones matter. */
static void oldest_steps_are_evicted(void **unused)
{
    struct story s = begin();
    int64_t first_ms = s.now_ms;

    (void)unused;
    for (unsigned i = 0; i < HEAL_ROW_ATTEMPTS_MAX_ITEMS + 3; i++) {
        heal_record_step(&s.row, &(struct heal_attempt){.at_ms = s.now_ms}, s.tries);
        s.now_ms += 1000;
    }
    assert_int_equal(s.row.attempts_n, HEAL_ROW_ATTEMPTS_MAX_ITEMS);
    assert_int_equal(s.row.attempts[0].at_ms, first_ms + 3000);
    assert_int_equal(s.row.attempts[HEAL_ROW_ATTEMPTS_MAX_ITEMS - 1].at_ms, s.now_ms - 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(next_step_waits_for_the_previous_timeout),
        cmocka_unit_test(remediation_succeeds_once_the_target_stays_healthy),
        cmocka_unit_test(step_without_lasting_effect_is_not_retried_first),
        cmocka_unit_test(refused_step_costs_no_time_or_budget),
        cmocka_unit_test(the_budget_holds),
        cmocka_unit_test(remediation_waits_for_dependencies),
        cmocka_unit_test(oldest_steps_are_evicted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
