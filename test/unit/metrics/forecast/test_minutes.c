/* Trains on synthetic days. `scripts/bench foresight` measures the accuracy on real ones. */
#include "metrics/forecast/minutes.h"

#include "lib/base/rng.h"
#include "test.h"

#include <math.h>
#include <stdlib.h>

#define DAY_S   86400u
#define START_S (20000ull * DAY_S)

/* 1,000 by day and 100 by night, and up to a tenth more or less. */
static double course(uint64_t at_s, struct rng *random)
{
    double day = 550 - 450 * cos(2 * 3.14159265 * (double)(at_s % DAY_S) / DAY_S);

    return day * (.9 + .2 * (double)rng_below(random, 1000) / 1000);
}

struct seen {
    double off, naive; /* of the next value, and of the one before */
    uint32_t covered, n;
};

static struct seen live(struct minutes *m, uint64_t from_s, uint32_t days, struct rng *random)
{
    struct seen seen = {0};
    double before = 0;

    for (uint64_t s = from_s; s < from_s + days * DAY_S; s += m->step_s) {
        double value = course(s, random);

        if (m->values_n > 100) {
            seen.off += fabs(value - m->predicted);
            seen.naive += fabs(value - before);
            seen.covered += value <= m->p90;
            seen.n++;
        }
        minutes_add(m, s, value);
        before = value;
    }
    return seen;
}

static void model_learns_and_estimates_its_error(void **unused)
{
    struct rng random;
    struct minutes m;

    (void)unused;
    rng_seed(&random, 1);
    minutes_init(&m, 60, 1);
    live(&m, START_S, 3, &random);
    struct seen seen = live(&m, START_S + 3 * DAY_S, 2, &random);

    assert_true(seen.off < .85 * seen.naive);
    assert_in_range(seen.covered * 100 / seen.n, 88, 92);
}

static void first_value_is_the_initial_forecast(void **unused)
{
    struct minutes m;

    (void)unused;
    minutes_init(&m, 60, 5);
    minutes_add(&m, START_S, 400);
    assert_true(fabs(m.predicted - 400) < .01);
    assert_true(m.p90 >= m.predicted);
}

/* A forecast is compared with nothing but the value of its own time. */
static void gap_does_not_train_the_model(void **unused)
{
    struct minutes m;

    (void)unused;
    minutes_init(&m, 60, 1);
    for (unsigned i = 0; i < 1000; i++)
        minutes_add(&m, START_S + i * 60, 100);
    double reach = m.error;

    minutes_add(&m, START_S + DAY_S, 10000);
    assert_true(m.residual == 0 && m.error == (float)reach);
    assert_true(fabs(m.predicted - 10000) < 500);
}

static void a_clock_that_is_set_back_is_followed(void **unused)
{
    struct rng random;
    struct minutes m;

    (void)unused;
    rng_seed(&random, 1);
    minutes_init(&m, 60, 1);
    live(&m, START_S, 3, &random);
    struct seen seen = live(&m, START_S + 2 * DAY_S, 1, &random);

    assert_true(seen.off < .9 * seen.naive);
    assert_in_range(seen.covered * 100 / seen.n, 85, 95);
}

/* Zeros, one spike, numbers beyond 2^53, and NaN. */
static void forecast_stays_finite(void **unused)
{
    const double values[] = {0, 1e19, 0, 1, 9.1e15, -5, 0, 3e17};
    struct minutes m;

    const char *more = getenv("KITH_SAMPLES");
    unsigned samples = more ? (unsigned)strtoul(more, NULL, 10) : 100000;

    (void)unused;
    minutes_init(&m, 60, 15);
    for (unsigned i = 0; i < samples; i++) {
        minutes_add(&m, START_S + i * UINT64_C(60), i < samples / 2 ? 0 : values[i * 7919 % 8]);
        assert_true(isfinite(m.predicted) && isfinite(m.p90) && m.predicted >= 0 &&
                    m.p90 >= m.predicted);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(model_learns_and_estimates_its_error),
        cmocka_unit_test(first_value_is_the_initial_forecast),
        cmocka_unit_test(gap_does_not_train_the_model),
        cmocka_unit_test(a_clock_that_is_set_back_is_followed),
        cmocka_unit_test(forecast_stays_finite),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
