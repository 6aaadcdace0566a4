#include "core/balance/endpoint_stats.h"
#include "lib/base/rng.h"

#include "test.h"

static void higher_latency_is_adopted_immediately(void **state)
{
    (void)state;
    uint64_t pace = ewma_add_sample(0, 1000, 2000);

    assert_int_equal(ewma_current_us(pace, 1000), 2000);
    pace = ewma_add_sample(pace, 1001, 90000);
    assert_int_equal(ewma_current_us(pace, 1001), 90000);
    pace = ewma_add_sample(pace, 1001, 1000); /* the same millisecond */
    assert_int_equal(ewma_current_us(pace, 1001), 90000);
    pace = ewma_add_sample(pace, 1001 + EWMA_HALF_LIFE_MS, 2000);
    assert_int_equal(ewma_current_us(pace, 1001 + EWMA_HALF_LIFE_MS), 46000);
}

static void slow_endpoint_is_retried_after_a_while(void **state)
{
    (void)state;
    uint64_t pace = ewma_add_sample(0, UINT32_MAX - 10, 80000); /* the clock turns over meanwhile */

    assert_int_equal(ewma_current_us(pace, UINT32_MAX - 10 + EWMA_HALF_LIFE_MS), 40000);
    assert_int_equal(ewma_current_us(pace, UINT32_MAX - 10 + 3 * EWMA_HALF_LIFE_MS), 10000);
    assert_int_equal(ewma_current_us(pace, UINT32_MAX - 10 + 40u * EWMA_HALF_LIFE_MS), 0);
}

/* The estimate falls as fast at 1,000 responses per second as at 10. */
static void decay_is_independent_of_the_response_rate(void **state)
{
    (void)state;
    uint64_t often = ewma_add_sample(0, 0, 100000), seldom = often;

    for (uint32_t us = 0; us <= 10 * 1000 * 1000; us += 250)
        often = ewma_add_sample(often, us / 1000, 1000);
    for (uint32_t ms = 0; ms <= 10 * 1000; ms += 100)
        seldom = ewma_add_sample(seldom, ms, 1000);
    assert_in_range(ewma_current_us(seldom, 10000), 34000, 40000);
    assert_in_range(ewma_current_us(often, 10000), 34000, 40000);
}

static void average_stays_within_the_observed_range(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 11);
    for (int round = 0; round < 200; round++) {
        uint32_t low = 1 + (uint32_t)rng_below(&rng, 100000),
                 high = low + (uint32_t)rng_below(&rng, UINT32_MAX - low);
        uint32_t now_ms = (uint32_t)rng_u64(&rng);
        uint64_t pace = 0;

        for (int i = 0; i < 100; i++) {
            now_ms += (uint32_t)rng_below(&rng, 300);
            pace = ewma_add_sample(pace, now_ms,
                                   low + (uint32_t)rng_below(&rng, (uint64_t)high - low + 1));
            assert_in_range(ewma_current_us(pace, now_ms), low - 1, high);
        }
    }
}

static void new_endpoint_gets_one_request_at_first(void **state)
{
    (void)state;
    uint64_t known = ewma_add_sample(0, 0, 2000);

    assert_true(ewma_cost(0, 0, 0, 100) < ewma_cost(known, 0, 0, 100));
    assert_true(ewma_cost(0, 0, 1, 100) > ewma_cost(known, 0, 50, 100));
    assert_int_equal(ewma_cost(known, 0, 1, 100), 2 * ewma_cost(known, 0, 0, 100));
    assert_int_equal(ewma_cost(known, 0, 0, 50), 2 * ewma_cost(known, 0, 0, 100));
    assert_true(ewma_cost(known, 0, 0, 0) == UINT64_MAX);
    assert_true(ewma_cost(ewma_add_sample(0, 0, UINT32_MAX), 0, UINT32_MAX, 1) < UINT64_MAX);
}

static uint64_t errors(uint64_t standing, uint32_t now_ms, int count)
{
    for (int i = 0; i < count; i++)
        standing = breaker_add_result(standing, now_ms, false);
    return standing;
}

static void five_consecutive_errors_eject_an_endpoint(void **state)
{
    (void)state;
    uint64_t s = errors(0, 100, BREAKER_ERRORS - 1);

    assert_false(breaker_is_open(s, 100));
    s = breaker_add_result(s, 100, true);
    s = errors(s, 100, BREAKER_ERRORS - 1);
    assert_false(breaker_is_open(s, 100));
    s = errors(s, 100, 1);
    assert_true(breaker_is_open(s, 100));
    assert_true(breaker_is_open(s, 100 + BREAKER_EJECT_MS - 1));
    assert_false(breaker_is_open(s, 100 + BREAKER_EJECT_MS));
}

static void error_right_after_an_ejection_doubles_its_duration(void **state)
{
    (void)state;
    uint32_t now_ms = UINT32_MAX - 2000; /* the clock turns over meanwhile */
    uint64_t s =
        errors(0, now_ms, BREAKER_ERRORS + 20); /* answers that come late do not make it worse */

    now_ms += BREAKER_EJECT_MS;
    assert_false(breaker_is_open(s, now_ms));
    uint64_t worse = breaker_add_result(s, now_ms, false);

    assert_true(breaker_is_open(worse, now_ms + 2 * BREAKER_EJECT_MS - 1));
    assert_false(breaker_is_open(worse, now_ms + 2 * BREAKER_EJECT_MS));
    s = breaker_add_result(s, now_ms, true);
    assert_false(breaker_is_open(errors(s, now_ms, BREAKER_ERRORS - 1), now_ms));
}

static void ejection_time_is_capped(void **state)
{
    (void)state;
    uint64_t s = errors(0, 0, BREAKER_ERRORS);
    uint32_t now_ms = 0;

    for (int i = 0; i < 200; i++) {
        uint32_t out_ms = 0;

        while (breaker_is_open(s, now_ms)) {
            now_ms += 100;
            out_ms += 100;
        }
        assert_in_range(out_ms, BREAKER_EJECT_MS, BREAKER_EJECT_MAX_MS);
        s = breaker_add_result(s, now_ms, false);
    }
    /* Well for that long, and the next time is as the first. */
    now_ms += 3 * BREAKER_EJECT_MAX_MS;
    s = errors(breaker_add_result(s, now_ms, true), now_ms, BREAKER_ERRORS);
    now_ms += 3 * BREAKER_EJECT_MAX_MS;
    s = errors(breaker_add_result(s, now_ms, true), now_ms, BREAKER_ERRORS);
    assert_false(breaker_is_open(s, now_ms + BREAKER_EJECT_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(higher_latency_is_adopted_immediately),
        cmocka_unit_test(slow_endpoint_is_retried_after_a_while),
        cmocka_unit_test(decay_is_independent_of_the_response_rate),
        cmocka_unit_test(average_stays_within_the_observed_range),
        cmocka_unit_test(new_endpoint_gets_one_request_at_first),
        cmocka_unit_test(five_consecutive_errors_eject_an_endpoint),
        cmocka_unit_test(error_right_after_an_ejection_doubles_its_duration),
        cmocka_unit_test(ejection_time_is_capped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
