#include "metrics/analysis/backtest.h"

#include "test.h"

#define STEPS   120
#define ONE_CPU 100000

/* One instance that is idle for an hour, and then uses so many CPUs. */
static void add_host(struct backtest *b, uint64_t cpus, uint32_t step_ms, struct arena *mem)
{
    uint64_t values[STEPS];
    struct history_values_series series = {.series = bytes_str("instance/web/0/cpu"),
                                           .unit = METRIC_UNIT_PERCENT,
                                           .values = values,
                                           .values_n = STEPS};

    for (unsigned i = 0; i < STEPS; i++)
        values[i] = (i < STEPS / 2 ? 0 : cpus * ONE_CPU) + 1;
    backtest_add_host(b,
                      &(struct history_values){.from_ms = 60000000,
                                               .step_ms = step_ms,
                                               .steps = STEPS,
                                               .series = &series,
                                               .series_n = 1},
                      mem);
}

static void scaling_follows_a_step_of_load_that_a_fixed_count_misses(void **state)
{
    (void)state;
    struct service_spec spec = {.name = bytes_str("web")};
    struct backtest b;
    struct backtest_result result;
    struct arena mem = {0};

    backtest_init(&b, &spec, 2);
    add_host(&b, 1, 60000, &mem);
    add_host(&b, 3, 60000, &mem);
    add_host(&b, 50, 10000, &mem); /* omitted, because its step differs */
    assert_int_equal(b.busy[STEPS - 1], 4000 + 1);
    assert_true(backtest_run(&result, &b));
    assert_int_equal(result.fixed.overloaded_steps, STEPS / 2);
    assert_int_equal(result.fixed.instance_ms, 2 * STEPS * 60000);
    assert_in_range(result.scaled.overloaded_steps, 1, 5);
    assert_int_equal(result.scaled.min_instances, 1);
    assert_true(result.scaled.max_instances >= 4);
    arena_deinit(&mem);
}

static void without_load_there_is_no_result(void **state)
{
    (void)state;
    struct service_spec spec = {.name = bytes_str("other")};
    struct backtest b;
    struct backtest_result result;
    struct arena mem = {0};

    backtest_init(&b, &spec, 1);
    assert_false(backtest_run(&result, &b));
    add_host(&b, 1, 60000, &mem); /* of another service */
    assert_false(backtest_run(&result, &b));
    arena_deinit(&mem);
}

static void the_load_of_a_queue_counts_once(void **state)
{
    (void)state;
    struct service_spec spec = {.name = bytes_str("worker"),
                                .scale = {.max = 20, .metric = SCALE_BY_QUEUE}};
    struct backtest b;
    struct backtest_result result;
    struct arena mem = {0};
    uint64_t values[STEPS];

    backtest_init(&b, &spec, 2);
    struct get_history query = backtest_query(&b, 0, &mem);
    struct history_values_series series = {
        .series = query.series[0], .values = values, .values_n = STEPS};
    struct history_values response = {
        .step_ms = 60000, .steps = STEPS, .series = &series, .series_n = 1};

    assert_int_equal(query.series_n, 1);
    assert_true(bytes_equal_str(query.series[0], "service/worker/demand"));
    for (unsigned i = 0; i < STEPS; i++)
        values[i] = (i < STEPS / 2 ? 0 : 4000) + 1;
    backtest_add_host(&b, &response, &mem);
    backtest_add_host(&b, &response, &mem); /* the coordinator's successor */
    assert_true(backtest_run(&result, &b));
    assert_int_equal(result.fixed.overloaded_steps, STEPS / 2);
    assert_int_equal(result.scaled.min_instances, 0);
    assert_in_range(result.scaled.max_instances, 4, 7);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scaling_follows_a_step_of_load_that_a_fixed_count_misses),
        cmocka_unit_test(without_load_there_is_no_result),
        cmocka_unit_test(the_load_of_a_queue_counts_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
