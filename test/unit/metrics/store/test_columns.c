#include "metrics/store/columns.h"

#include "metrics/store/packed_value.h"
#include "rings.h"
#include "test.h"

static size_t count(const struct rings *r)
{
    struct history_series s;
    uint32_t at = 0;
    while (history_next(r->history, &at, &s))
        continue;
    return at;
}

static size_t add_three(struct rings *r, uint64_t wall_s, const char *third)
{
    const struct history_point points[] = {
        {.series = bytes_str("a"), .value = 1},
        {.series = bytes_str("b"), .value = 2},
        {.series = bytes_str(third), .value = 3},
    };
    return history_add(r->history, wall_s, points, 3);
}

static void active_series_keeps_its_column(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    assert_int_equal(add_three(&r, 100, "c"), 0);
    assert_int_equal(rings_add(&r, 101, "d", 9), 1);
    assert_int_equal(rings_value(&r, "d", 101, 1, 101), METRIC_NONE);
    assert_int_equal(rings_value(&r, "a", 100, 1, 101), 1);
    rings_free(&r);
}

static void new_series_reuses_the_stalest_column_without_its_values(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    add_three(&r, 100, "c");
    for (uint64_t s = 112; s < 115; s++)
        add_three(&r, s, "a"); /* c is measured no more */
    assert_int_equal(add_three(&r, 115, "d"), 0);
    assert_int_equal(count(&r), 3);
    assert_int_equal(rings_value(&r, "c", 100, 1, 115), METRIC_NONE);
    assert_int_equal(rings_value(&r, "d", 115, 1, 115), 3);
    assert_int_equal(rings_value(&r, "d", 100, 1, 115), METRIC_NONE);
    assert_int_equal(rings_value(&r, "d", 96, 12, 200), METRIC_NONE);
    assert_int_equal(rings_value(&r, "a", 100, 1, 115), 1);
    rings_free(&r);
}

static void new_series_evicts_no_active_one_after_a_restart(void **unused)
{
    (void)unused;
    struct rings r;
    rings_new(&r, &rings_shape);
    add_three(&r, 100, "c");
    rings_restart(&r);
    const struct history_point points[] = {
        {.series = bytes_str("d"), .value = 4},
        {.series = bytes_str("a"), .value = 5},
        {.series = bytes_str("b"), .value = 6},
    };
    assert_int_equal(history_add(r.history, 101, points, 3), 0);
    assert_int_equal(rings_value(&r, "a", 100, 1, 101), 1);
    assert_int_equal(rings_value(&r, "b", 100, 1, 101), 2);
    assert_int_equal(rings_value(&r, "d", 101, 1, 101), 4);
    rings_free(&r);
}

static void names_that_cannot_be_kept_are_refused(void **unused)
{
    (void)unused;
    struct rings r;
    char name[LAYOUT_NAME_MAX + 2] = {0};
    rings_new(&r, &rings_shape);
    for (size_t i = 0; i <= LAYOUT_NAME_MAX; i++)
        name[i] = 'x';
    assert_int_equal(rings_add(&r, 100, name, 1), 1);
    assert_int_equal(rings_add(&r, 100, "", 1), 1);
    name[LAYOUT_NAME_MAX] = '\0';
    assert_int_equal(rings_add(&r, 100, name, 1), 0);
    assert_int_equal(rings_value(&r, name, 100, 1, 100), 1);
    rings_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(active_series_keeps_its_column),
        cmocka_unit_test(new_series_reuses_the_stalest_column_without_its_values),
        cmocka_unit_test(new_series_evicts_no_active_one_after_a_restart),
        cmocka_unit_test(names_that_cannot_be_kept_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
