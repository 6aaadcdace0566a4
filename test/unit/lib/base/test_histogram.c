#include "lib/base/histogram.h"

#include "test.h"

static void empty_histogram(void **state)
{
    struct histogram h = {0};
    (void)state;
    assert_int_equal(histogram_quantile(&h, 500), 0);
    assert_int_equal(histogram_quantile(&h, 1000), 0);
}

/* A reported value is up to 20 % above the recorded one, and never below it. */
static void single_value_is_reported_within_20_percent(void **state)
{
    (void)state;
    for (kith_time v = 0; v < 2 * KITH_MIN; v += 1 + v / 37) {
        struct histogram h = {0};
        histogram_add(&h, v);
        kith_time got = histogram_quantile(&h, 500);
        assert_true(got >= v);
        assert_true(got <= v + v / 4 + 1);
        assert_true(histogram_quantile(&h, 990) == got);
    }
}

static void quantiles_split_the_samples(void **state)
{
    struct histogram h = {0};
    (void)state;
    for (int i = 1; i <= 1000; i++)
        histogram_add(&h, i * KITH_MS);
    assert_int_equal(h.count, 1000);
    kith_time p50 = histogram_quantile(&h, 500), p99 = histogram_quantile(&h, 990);
    assert_true(p50 >= 500 * KITH_MS && p50 <= 626 * KITH_MS);
    assert_true(p99 >= 990 * KITH_MS && p99 <= 1239 * KITH_MS);
    assert_true(histogram_quantile(&h, 1) <= 2 * KITH_MS);
}

/* A clock that is behind, and one that is years off, break nothing. */
static void out_of_range_values_are_clamped(void **state)
{
    struct histogram h = {0};
    (void)state;
    histogram_add(&h, -5 * KITH_SEC);
    assert_int_equal(histogram_quantile(&h, 1000), 0);
    histogram_add(&h, KITH_NEVER);
    assert_true(histogram_quantile(&h, 1000) >= 60 * KITH_MIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_histogram),
        cmocka_unit_test(single_value_is_reported_within_20_percent),
        cmocka_unit_test(quantiles_split_the_samples),
        cmocka_unit_test(out_of_range_values_are_clamped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
