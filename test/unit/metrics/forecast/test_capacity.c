#include "metrics/forecast/capacity.h"

#include "lib/base/rng.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#include <math.h>
#include <string.h>

#define WEEKS 3
#define HOURS (WEEKS * 7 * 24)
#define GIB   (UINT64_C(1) << 30)

static void rare_peaks_count_for_memory_alone(void **unused)
{
    uint64_t used[2000];

    (void)unused;
    for (size_t i = 0; i < 2000; i++)
        used[i] = i % 3 == 0 ? METRIC_NONE : i % 50 == 1 ? 1000 : 100;
    assert_int_equal(capacity_estimate_cpu(used, 2000), 115);
    assert_int_equal(capacity_estimate_memory(used, 2000), 1150);
    assert_true(capacity_estimate_cpu(used, 300) ==
                METRIC_NONE); /* 200 samples are less than a day */
}

static void days_until_a_disk_is_full_are_estimated(void **unused)
{
    uint64_t is_free[28];
    struct capacity_full full;
    struct rng rng;

    (void)unused;
    rng_seed(&rng, 1);
    for (unsigned i = 0; i < 28; i++)
        is_free[i] = (100 - 2 * i) * GIB;
    assert_true(capacity_forecast_full(is_free, 28, &full));
    assert_true(full.soonest == 23 && full.likely == 23 && full.latest == 23); /* 46 GiB are left */
    for (unsigned i = 0; i < 28; i++)
        is_free[i] -= rng_below(&rng, 4) * GIB;
    assert_true(capacity_forecast_full(is_free, 28, &full));
    assert_true(full.soonest < full.likely && full.likely < full.latest && full.latest < 60);
    assert_false(capacity_forecast_full(is_free, CAPACITY_DAYS_MIN, &full));
}

static void disk_with_falling_usage_never_fills(void **unused)
{
    uint64_t is_free[10];
    struct capacity_full full;

    (void)unused;
    for (unsigned i = 0; i < 10; i++)
        is_free[i] = (10 + i) * GIB;
    assert_true(capacity_forecast_full(is_free, 10, &full));
    assert_int_equal(full.soonest, CAPACITY_DAYS_MAX);
}

typedef double course(unsigned hour, struct rng *rng);

static enum capacity_kind kind_of(course *of)
{
    uint64_t hours[HOURS];
    struct rng rng;

    rng_seed(&rng, 3);
    for (unsigned i = 0; i < HOURS; i++)
        hours[i] = (uint64_t)(1000 * of(i, &rng) * (1 + (double)rng_below(&rng, 100) / 1000));
    return capacity_kind(hours, HOURS);
}

static double steady(unsigned hour, struct rng *rng)
{
    (void)hour;
    (void)rng;
    return 100;
}

static double daily(unsigned hour, struct rng *rng)
{
    (void)rng;
    return 100 + 80 * sin(hour * 3.14159265 / 12);
}

static double weekly(unsigned hour, struct rng *rng)
{
    return hour / 24 % 7 < 5 ? daily(hour, rng) : 10;
}

static double growing(unsigned hour, struct rng *rng)
{
    (void)rng;
    return 100 + hour;
}

static double bursty(unsigned hour, struct rng *rng)
{
    (void)hour;
    return rng_below(rng, 20) == 0 ? 1000 : 20;
}

static void usage_patterns_are_classified(void **unused)
{
    const uint64_t few[24] = {0};

    (void)unused;
    assert_int_equal(kind_of(steady), CAPACITY_STEADY);
    assert_int_equal(kind_of(daily), CAPACITY_DAILY);
    assert_int_equal(kind_of(weekly), CAPACITY_WEEKLY);
    assert_int_equal(kind_of(growing), CAPACITY_GROWING);
    assert_int_equal(kind_of(bursty), CAPACITY_BURSTY);
    assert_int_equal(capacity_kind(few, 24), CAPACITY_UNKNOWN);
    assert_string_equal(capacity_kind_name(CAPACITY_IRREGULAR), "irregular");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rare_peaks_count_for_memory_alone),
        cmocka_unit_test(days_until_a_disk_is_full_are_estimated),
        cmocka_unit_test(disk_with_falling_usage_never_fills),
        cmocka_unit_test(usage_patterns_are_classified),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
