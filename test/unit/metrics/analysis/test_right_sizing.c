#include "metrics/analysis/right_sizing.h"

#include <string.h>

#include "test.h"

#define MIB (UINT64_C(1) << 20)

static void add_host(struct right_sizing *advice, uint64_t cpu_millis, uint64_t memory_bytes)
{
    struct history_values_series series[] = {
        {.unit = METRIC_UNIT_PERCENT,
         .recommendation = cpu_millis * 100 + 1,
         .pattern = bytes_str("daily")},
        {.unit = METRIC_UNIT_BYTES, .recommendation = memory_bytes + 1}};

    right_sizing_add_host(advice, &(struct history_values){.series = series, .series_n = 2});
}

static void the_largest_estimate_is_advised_and_rounded_up(void **state)
{
    (void)state;
    struct service_spec spec = {.resources = {.cpu_millis = 1000, .memory_bytes = 64 * MIB}};
    struct service_info service = {.name = bytes_str("web"), .count = 2, .spec = &spec};
    struct right_sizing advice;
    struct right_sizing_total total = {0};
    struct buf out = {0};

    right_sizing_init(&advice, &service);
    add_host(&advice, 241, 10 * MIB);
    add_host(&advice, 100, 99 * MIB + 1);
    assert_int_equal(advice.cpu_millis, 250);
    assert_int_equal(advice.memory_bytes, 100 * MIB);
    assert_true(bytes_equal_str(advice.pattern, "daily"));
    right_sizing_add_to_total(&total, &advice);
    right_sizing_print_total(&out, &total);
    assert_non_null(strstr(buf_cstr(&out), "frees 1.50 CPUs, takes 72 MiB of"));
    buf_deinit(&out);
}

static void a_request_within_ten_percent_stays(void **state)
{
    (void)state;
    struct service_spec spec = {.resources = {.cpu_millis = 1000, .memory_bytes = 100 * MIB}};
    struct service_info service = {.name = bytes_str("web"), .spec = &spec};
    struct right_sizing advice;

    right_sizing_init(&advice, &service);
    assert_false(right_sizing_differs(&advice)); /* nothing is known yet */
    add_host(&advice, 900, 110 * MIB);
    assert_false(right_sizing_differs(&advice));
    add_host(&advice, 900, 111 * MIB);
    assert_true(right_sizing_differs(&advice));
}

static void a_disk_that_fills_steadily_has_a_date(void **state)
{
    (void)state;
    uint64_t values[14];
    struct history_values_series series = {.values = values, .values_n = 14};
    struct history_values response = {.series = &series, .series_n = 1};
    struct capacity_full full;
    struct arena mem = {0};

    for (unsigned day = 0; day < 14; day++)
        values[day] = (43 - day) * 1024 * MIB + 1;
    assert_true(right_sizing_forecast_disk(&full, &response, &mem));
    assert_in_range(full.likely, 29, 31);
    series.values_n = 3;
    assert_false(right_sizing_forecast_disk(&full, &response, &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_estimate_is_advised_and_rounded_up),
        cmocka_unit_test(a_request_within_ten_percent_stays),
        cmocka_unit_test(a_disk_that_fills_steadily_has_a_date),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
