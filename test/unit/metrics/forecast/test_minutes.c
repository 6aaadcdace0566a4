/* Learning from made-up days; what it reaches on real ones is in `scripts/bench foresight`. */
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

        if (m->values > 100) {
            seen.off += fabs(value - m->next);
            seen.naive += fabs(value - before);
            seen.covered += value <= m->high;
            seen.n++;
        }
        minutes_add(m, s, value);
        before = value;
    }
    return seen;
}

static void it_learns_and_knows_how_far_it_is_off(void **unused)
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

static void the_first_value_stands_for_what_comes(void **unused)
{
    struct minutes m;

    (void)unused;
    minutes_init(&m, 60, 5);
    minutes_add(&m, START_S, 400);
    assert_true(fabs(m.next - 400) < .01);
    assert_true(m.high >= m.next);
}

/* A forecast is compared with nothing but the value of its own time. */
static void a_gap_teaches_nothing(void **unused)
{
    struct minutes m;

    (void)unused;
    minutes_init(&m, 60, 1);
    for (unsigned i = 0; i < 1000; i++)
        minutes_add(&m, START_S + i * 60, 100);
    double reach = m.error;

    minutes_add(&m, START_S + DAY_S, 10000);
    assert_true(m.miss == 0 && m.error == (float)reach);
    assert_true(fabs(m.next - 10000) < 500);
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

/* Zeros, one spike, numbers beyond 2^53, and none that is a number. */
static void it_stays_finite(void **unused)
{
    const double values[] = {0, 1e19, 0, 1, 9.1e15, -5, 0, 3e17};
    struct minutes m;

    const char *more = getenv("KITH_SAMPLES");
    unsigned samples = more ? (unsigned)strtoul(more, NULL, 10) : 100000;

    (void)unused;
    minutes_init(&m, 60, 15);
    for (unsigned i = 0; i < samples; i++) {
        minutes_add(&m, START_S + i * UINT64_C(60), i < samples / 2 ? 0 : values[i * 7919 % 8]);
        assert_true(isfinite(m.next) && isfinite(m.high) && m.next >= 0 && m.high >= m.next);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_learns_and_knows_how_far_it_is_off),
        cmocka_unit_test(the_first_value_stands_for_what_comes),
        cmocka_unit_test(a_gap_teaches_nothing),
        cmocka_unit_test(a_clock_that_is_set_back_is_followed),
        cmocka_unit_test(it_stays_finite),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
