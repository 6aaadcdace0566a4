/* `scripts/bench foresight` measures the accuracy on public series. */
#include "metrics/forecast/hours.h"

#include "test.h"

#include <math.h>

#define PI 3.14159265358979

/* A day's course, higher at weekends, that grows by a thousandth an hour. */
static double course(size_t hour)
{
    double day = 100 + 50 * sin(2 * PI * (double)(hour % 24) / 24);

    return day * (hour / 24 % 7 < 5 ? 1 : 1.5) * (1 + .001 * (double)hour);
}

/* Mean error of the hours after the first n, in percent. */
static double off_by(size_t n)
{
    double means[HOURS_INPUT_MAX], next[HOURS_AHEAD], off = 0;

    for (size_t i = 0; i < n; i++)
        means[i] = course(i);
    assert_true(hours_forecast(means, n, next));
    for (size_t i = 0; i < HOURS_AHEAD; i++)
        off += 100 * fabs(next[i] / course(n + i) - 1) / HOURS_AHEAD;
    return off;
}

static void more_history_improves_the_forecast(void **unused)
{
    (void)unused;
    assert_true(off_by(504) < 3);
    assert_true(off_by(336 + 12) < 8);
    assert_true(off_by(200) < 30);
}

static void early_forecast_repeats_the_previous_day(void **unused)
{
    double means[30], next[HOURS_AHEAD];

    (void)unused;
    for (size_t i = 0; i < 30; i++)
        means[i] = (double)i;
    assert_false(hours_forecast(means, HOURS_INPUT_MIN - 1, next));
    assert_true(hours_forecast(means, 30, next));
    assert_true(next[0] == 6 && next[23] == 29 && next[24] == 6);
}

/* Zeros, one spike, and values that are the same for weeks. */
static void forecast_stays_within_the_observed_range(void **unused)
{
    double means[HOURS_INPUT_MAX] = {0}, next[HOURS_AHEAD];

    (void)unused;
    assert_true(hours_forecast(means, HOURS_INPUT_MAX, next));
    for (size_t i = 0; i < HOURS_AHEAD; i++)
        assert_true(fabs(next[i]) < 1e-6);
    means[300] = 1e18;
    assert_true(hours_forecast(means, HOURS_INPUT_MAX, next));
    for (size_t i = 0; i < HOURS_AHEAD; i++)
        assert_true(isfinite(next[i]) && next[i] < 1.1e18);
    for (size_t i = 0; i < HOURS_INPUT_MAX; i++)
        means[i] = 42;
    assert_true(hours_forecast(means, HOURS_INPUT_MAX, next));
    for (size_t i = 0; i < HOURS_AHEAD; i++)
        assert_true(fabs(next[i] - 42) < .01);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_history_improves_the_forecast),
        cmocka_unit_test(early_forecast_repeats_the_previous_day),
        cmocka_unit_test(forecast_stays_within_the_observed_range),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
