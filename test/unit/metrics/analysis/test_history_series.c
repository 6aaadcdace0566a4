#include "metrics/analysis/history_series.h"

#include "test.h"

static struct history_values_series series_of(const char *name, const uint64_t values[3])
{
    return (struct history_values_series){
        .series = bytes_str(name), .values = values, .values_n = 3};
}

static void an_instance_that_moved_has_one_series(void **state)
{
    (void)state;
    struct history_values_series before[] = {series_of("web/1", (uint64_t[]){7, 7, 7}),
                                             series_of("web/0", (uint64_t[]){5, 0, 0})};
    struct history_values_series after = series_of("web/0", (uint64_t[]){0, 6, 9});
    struct history_values a = {
        .from_ms = 1000, .step_ms = 10, .steps = 3, .series = before, .series_n = 2};
    struct history_values b = {
        .from_ms = 1010, .step_ms = 10, .steps = 3, .series = &after, .series_n = 1};
    struct arena mem = {0};
    struct history_values all =
        history_series_merge((const struct history_values *[]){&a, &b}, 2, &mem);

    assert_int_equal(all.series_n, 2);
    assert_true(bytes_equal_str(all.series[0].series, "web/0"));
    assert_memory_equal(all.series[0].values, ((uint64_t[]){5, 0, 6}), 3 * sizeof(uint64_t));
    assert_int_equal(before[1].values[2], 0);
    arena_deinit(&mem);
}

static void a_response_with_another_step_is_omitted(void **state)
{
    (void)state;
    struct history_values_series one = series_of("web/0", (uint64_t[]){1, 2, 3}),
                                 two = series_of("web/1", one.values);
    struct history_values a = {.step_ms = 10, .steps = 3, .series = &one, .series_n = 1};
    struct history_values b = {.step_ms = 60, .steps = 3, .series = &two, .series_n = 1};
    struct arena mem = {0};

    assert_int_equal(
        history_series_merge((const struct history_values *[]){&a, &b}, 2, &mem).series_n, 1);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_instance_that_moved_has_one_series),
        cmocka_unit_test(a_response_with_another_step_is_omitted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
