/* `scripts/bench foresight` measures detection on labelled series. */
#include "metrics/forecast/anomaly.h"

#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "test.h"

#include <math.h>

#define DAY_S   86400u
#define START_S (20000ull * DAY_S)

struct life {
    struct anomaly *o;
    struct rng rng;
    uint64_t now_s;
    unsigned alarms;
};

static struct life begin(uint64_t seed)
{
    struct life l = {.o = mem_alloc(sizeof(*l.o)), .now_s = START_S};

    rng_seed(&l.rng, seed);
    anomaly_init(l.o, ANOMALY_STEP_S);
    return l;
}

/* A day's course with noise, times `part`. */
static void live(struct life *l, uint32_t steps, double part)
{
    l->alarms = 0;
    for (uint32_t i = 0; i < steps; i++, l->now_s += ANOMALY_STEP_S) {
        double day = 500 - 300 * cos(2 * 3.14159265 * (double)(l->now_s % DAY_S) / DAY_S);

        l->alarms += anomaly_add(l->o, l->now_s,
                                 part * day * (.95 + (double)rng_below(&l->rng, 100) / 1000));
    }
}

static void normal_weeks_stay_quiet(void **unused)
{
    unsigned alarms = 0;

    (void)unused;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct life l = begin(seed);

        live(&l, 7 * DAY_S / ANOMALY_STEP_S, 1);
        live(&l, 28 * DAY_S / ANOMALY_STEP_S, 1);
        alarms += l.alarms;
        mem_free(l.o);
    }
    assert_in_range(alarms, 0, 10); /* in 20 weeks: 0.5 a week */
}

static void unprecedented_value_raises_an_alarm(void **unused)
{
    struct life l = begin(1);

    (void)unused;
    live(&l, 10 * DAY_S / ANOMALY_STEP_S, 1);
    live(&l, 1, 10);
    assert_int_equal(l.alarms, 1);
    assert_true(l.o->nearest_value < 900 && !l.o->sustained);
    mem_free(l.o);
}

static void usual_values_at_the_wrong_hour_raise_an_alarm(void **unused)
{
    struct life l = begin(1);

    (void)unused;
    live(&l, 14 * DAY_S / ANOMALY_STEP_S, 1); /* until midnight, when there are 200 */
    live(&l, 24, 3.5);                        /* 700, as by day */
    assert_in_range(l.alarms, 1, 4);
    mem_free(l.o);
}

static void no_alarm_in_the_first_two_days(void **unused)
{
    struct life l = begin(1);

    (void)unused;
    live(&l, DAY_S / ANOMALY_STEP_S, 1);
    live(&l, 6, 10);
    assert_int_equal(l.alarms, 0);
    mem_free(l.o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(normal_weeks_stay_quiet),
        cmocka_unit_test(unprecedented_value_raises_an_alarm),
        cmocka_unit_test(usual_values_at_the_wrong_hour_raise_an_alarm),
        cmocka_unit_test(no_alarm_in_the_first_two_days),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
