#include "core/control/alerts/evaluator.h"

#include "lib/base/rng.h"
#include "test.h"

#include <stdio.h>

static const struct ulid self = {.b = {1}}, other = {.b = {2}};

static struct bytes b(const char *s)
{
    return bytes_str(s);
}

struct judging {
    struct evaluator judge;
    struct arena mem;
    const struct alert_match *found;
    uint32_t n;
};

static void step(struct judging *j, const struct alert_rule *rules, uint32_t rules_n,
                 const struct metric_value *figures, uint32_t figures_n, kith_time now_us)
{
    arena_reset(&j->mem);
    j->found = evaluator_step(&j->judge, rules, rules_n, figures, figures_n, &self, now_us, &j->mem,
                              &j->n);
}

static void end(struct judging *j)
{
    evaluator_deinit(&j->judge);
    arena_deinit(&j->mem);
}

static void test_condition_must_hold_for_its_duration(void **state)
{
    (void)state;
    const struct alert_rule rule = {
        .name = b("hot"), .series = b("host/cpu"), .threshold = 90000, .for_ms = 60000};
    struct metric_value f = {.series = b("host/cpu"), .value = 95000};
    struct judging j = {0};

    for (kith_time s = 0; s <= 70; s += 10) {
        step(&j, &rule, 1, &f, 1, (100 + s) * KITH_SEC);
        assert_int_equal(j.n, 1);
        assert_int_equal(j.found[0].firing, s >= 60);
    }
    f.value = METRIC_UNKNOWN; /* leaves the alert's state unchanged */
    step(&j, &rule, 1, &f, 1, 180 * KITH_SEC);
    assert_true(j.n == 1 && j.found[0].firing);
    f.value = 90000; /* over, not at */
    step(&j, &rule, 1, &f, 1, 190 * KITH_SEC);
    assert_int_equal(j.n, 0);
    f.value = METRIC_UNKNOWN;
    step(&j, &rule, 1, &f, 1, 200 * KITH_SEC);
    assert_int_equal(j.n, 0);
    f.value = 95000;
    step(&j, &rule, 1, &f, 1, 210 * KITH_SEC);
    assert_false(j.found[0].firing); /* from the beginning */
    step(&j, &rule, 1, &f, 0, 300 * KITH_SEC);
    assert_int_equal(j.n, 0); /* what it was about has gone */
    end(&j);
}

static void test_local_metrics_raise_local_alerts(void **state)
{
    (void)state;
    assert_true(evaluator_alert_id(b("r"), b("host/cpu"), &self) !=
                evaluator_alert_id(b("r"), b("host/cpu"), &other));
    assert_true(evaluator_alert_id(b("r"), b("service/web/missing"), &self) ==
                evaluator_alert_id(b("r"), b("service/web/missing"), &other));
    assert_true(evaluator_alert_id(b("r"), b("host/cpu"), &self) !=
                evaluator_alert_id(b("s"), b("host/cpu"), &self));
}

/* ---- against a plain model ---- */

#define RULES   4
#define FIGURES 6
#define STEPS   60

struct model { /* since when each rule is true of each series; -1: it is not */
    kith_time since_us[RULES][FIGURES];
};

static bool model_true(const struct model *m, const struct alert_rule *rule, unsigned r,
                       const struct metric_value *f, unsigned i)
{
    if (f->value == METRIC_UNKNOWN)
        return m->since_us[r][i] >= 0;
    return rule->below ? f->value < rule->threshold : f->value > rule->threshold;
}

static uint32_t model_step(struct model *m, const struct alert_rule *rules,
                           const struct metric_value *figures, const bool *there, kith_time now_us,
                           uint32_t *ret_hold)
{
    uint32_t n = 0;

    *ret_hold = 0;
    for (unsigned r = 0; r < RULES; r++) {
        for (unsigned i = 0; i < FIGURES; i++) {
            kith_time *since = &m->since_us[r][i];

            if (!there[i] || rules[r].disabled ||
                !metric_matches(rules[r].series, figures[i].series) ||
                !model_true(m, &rules[r], r, &figures[i], i)) {
                *since = -1;
                continue;
            }
            if (*since < 0)
                *since = now_us;
            n++;
            *ret_hold += now_us - *since >= rules[r].for_ms * KITH_MS;
        }
    }
    return n;
}

static void play(uint64_t seed)
{
    static const char *const patterns[] = {"*/*", "a/*", "*/x", "b/y"};
    static const char *const names[] = {"a/x", "a/y", "b/x", "b/y", "c", "c/x/y"};
    struct alert_rule rules[RULES];
    struct model m;
    struct judging j = {0};
    struct rng rng;
    kith_time now_us = KITH_SEC;
    char name[RULES][8];

    rng_seed(&rng, seed);
    for (unsigned r = 0; r < RULES; r++) {
        snprintf(name[r], sizeof(name[r]), "r%u", r);
        rules[r] = (struct alert_rule){.name = b(name[r]),
                                       .series = b(patterns[rng_below(&rng, 4)]),
                                       .below = rng_below(&rng, 2),
                                       .threshold = rng_below(&rng, 6),
                                       .for_ms = (uint32_t)rng_below(&rng, 4) * 1000,
                                       .disabled = rng_below(&rng, 8) == 0};
        for (unsigned i = 0; i < FIGURES; i++)
            m.since_us[r][i] = -1;
    }
    for (unsigned k = 0; k < STEPS; k++) {
        struct metric_value all[FIGURES], given[FIGURES];
        bool there[FIGURES];
        uint32_t given_n = 0, hold, holds = 0;

        for (unsigned i = 0; i < FIGURES; i++) {
            there[i] = rng_below(&rng, 6);
            all[i] = (struct metric_value){.series = b(names[i]),
                                           .value = rng_below(&rng, 6) ? rng_below(&rng, 6)
                                                                       : METRIC_UNKNOWN};
            if (there[i])
                given[given_n++] = all[i];
        }
        uint32_t expected = model_step(&m, rules, all, there, now_us, &hold);

        step(&j, rules, RULES, given, given_n, now_us);
        for (uint32_t i = 0; i < j.n; i++) {
            holds += j.found[i].firing;
            assert_true(!i || j.found[i - 1].id < j.found[i].id);
        }
        if (j.n != expected || holds != hold)
            fail_msg("seed %llu, step %u: %u true and %u hold, not %u and %u",
                     (unsigned long long)seed, k, j.n, holds, expected, hold);
        now_us += (kith_time)rng_below(&rng, 3) * KITH_SEC;
    }
    end(&j);
}

static void test_evaluator_matches_a_reference_model(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++)
        play(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_condition_must_hold_for_its_duration),
        cmocka_unit_test(test_local_metrics_raise_local_alerts),
        cmocka_unit_test(test_evaluator_matches_a_reference_model),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
