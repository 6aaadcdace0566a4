#include "metrics/forecast/novelty.h"

#include "test.h"

#include <math.h>

static bool is_near(float a, float b)
{
    return fabsf(a - b) < .02f;
}

static void previously_seen_value_is_not_novel(void **unused)
{
    struct novelty n = {0};
    float near;

    (void)unused;
    assert_true(novelty_add(&n, 1000, 50, 0, &near) == 0);
    novelty_add(&n, 1001, 100, 0, &near);
    assert_true(novelty_add(&n, 1002, 50, 0, &near) == 0);
    assert_true(
        is_near(novelty_add(&n, 1003, 60, 0, &near), .2f)); /* of 50, the largest distance */
    assert_true(fabsf(near - 50) < .5f);
    assert_true(is_near(novelty_add(&n, 1004, 200, 0, &near), 1));
    assert_true(fabsf(near - 100) < 1);
    assert_true(
        is_near(novelty_add(&n, 1005, 150, 1000, &near), .05f)); /* of a range that is given */
}

static void value_is_novel_again_after_four_weeks(void **unused)
{
    struct novelty n = {0};
    float near;

    (void)unused;
    novelty_add(&n, 1000, 50, 0, &near);
    for (uint32_t hour = 1001; hour < 1000 + NOVELTY_HOURS + 5; hour++)
        novelty_add(&n, hour, 100, 0, &near);
    assert_true(is_near(novelty_add(&n, 1000 + NOVELTY_HOURS + 5, 50, 0, &near), 1));
}

static void any_number_is_handled(void **unused)
{
    const float values[] = {0, -5, 1e12f, 3e-9f, -1e12f, 0, 1e18f};
    struct novelty n = {0};
    float near;

    (void)unused;
    for (uint32_t i = 0; i < 7; i++) {
        float share = novelty_add(&n, i < 4 ? 1000 : 500, values[i], 0,
                                  &near); /* a clock that was set back */

        assert_true(share >= 0 && share <= 1 && isfinite(near));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(previously_seen_value_is_not_novel),
        cmocka_unit_test(value_is_novel_again_after_four_weeks),
        cmocka_unit_test(any_number_is_handled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
