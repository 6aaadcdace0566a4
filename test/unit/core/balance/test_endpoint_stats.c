#include "core/balance/endpoint_stats.h"
#include "lib/base/rng.h"

#include "test.h"

static void what_is_slower_is_believed_at_once(void **state)
{
    (void)state;
    uint64_t pace = pace_after(0, 1000, 2000);

    assert_int_equal(pace_now_us(pace, 1000), 2000);
    pace = pace_after(pace, 1001, 90000);
    assert_int_equal(pace_now_us(pace, 1001), 90000);
    pace = pace_after(pace, 1001, 1000); /* the same millisecond */
    assert_int_equal(pace_now_us(pace, 1001), 90000);
    pace = pace_after(pace, 1001 + PACE_HALF_MS, 2000);
    assert_int_equal(pace_now_us(pace, 1001 + PACE_HALF_MS), 46000);
}

static void it_is_tried_again_after_a_while(void **state)
{
    (void)state;
    uint64_t pace = pace_after(0, UINT32_MAX - 10, 80000); /* the clock turns over meanwhile */

    assert_int_equal(pace_now_us(pace, UINT32_MAX - 10 + PACE_HALF_MS), 40000);
    assert_int_equal(pace_now_us(pace, UINT32_MAX - 10 + 3 * PACE_HALF_MS), 10000);
    assert_int_equal(pace_now_us(pace, UINT32_MAX - 10 + 40u * PACE_HALF_MS), 0);
}

/* A thousand answers a second bring it down as fast as ten do. */
static void many_answers_count_as_few(void **state)
{
    (void)state;
    uint64_t often = pace_after(0, 0, 100000), seldom = often;

    for (uint32_t us = 0; us <= 10 * 1000 * 1000; us += 250)
        often = pace_after(often, us / 1000, 1000);
    for (uint32_t ms = 0; ms <= 10 * 1000; ms += 100)
        seldom = pace_after(seldom, ms, 1000);
    assert_in_range(pace_now_us(seldom, 10000), 34000, 40000);
    assert_in_range(pace_now_us(often, 10000), 34000, 40000);
}

static void the_average_stays_between_what_was_seen(void **state)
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
            pace =
                pace_after(pace, now_ms, low + (uint32_t)rng_below(&rng, (uint64_t)high - low + 1));
            assert_in_range(pace_now_us(pace, now_ms), low - 1, high);
        }
    }
}

static void a_new_one_is_tried_once(void **state)
{
    (void)state;
    uint64_t known = pace_after(0, 0, 2000);

    assert_true(pace_cost(0, 0, 0, 100) < pace_cost(known, 0, 0, 100));
    assert_true(pace_cost(0, 0, 1, 100) > pace_cost(known, 0, 50, 100));
    assert_int_equal(pace_cost(known, 0, 1, 100), 2 * pace_cost(known, 0, 0, 100));
    assert_int_equal(pace_cost(known, 0, 0, 50), 2 * pace_cost(known, 0, 0, 100));
    assert_true(pace_cost(known, 0, 0, 0) == UINT64_MAX);
    assert_true(pace_cost(pace_after(0, 0, UINT32_MAX), 0, UINT32_MAX, 1) < UINT64_MAX);
}

static uint64_t errors(uint64_t standing, uint32_t now_ms, int count)
{
    for (int i = 0; i < count; i++)
        standing = standing_after(standing, now_ms, false);
    return standing;
}

static void five_errors_in_a_row_and_it_is_out(void **state)
{
    (void)state;
    uint64_t s = errors(0, 100, STANDING_ERRORS - 1);

    assert_false(standing_is_out(s, 100));
    s = standing_after(s, 100, true);
    s = errors(s, 100, STANDING_ERRORS - 1);
    assert_false(standing_is_out(s, 100));
    s = errors(s, 100, 1);
    assert_true(standing_is_out(s, 100));
    assert_true(standing_is_out(s, 100 + STANDING_OUT_MS - 1));
    assert_false(standing_is_out(s, 100 + STANDING_OUT_MS));
}

static void who_comes_back_is_on_trial(void **state)
{
    (void)state;
    uint32_t now_ms = UINT32_MAX - 2000; /* the clock turns over meanwhile */
    uint64_t s =
        errors(0, now_ms, STANDING_ERRORS + 20); /* answers that come late do not make it worse */

    now_ms += STANDING_OUT_MS;
    assert_false(standing_is_out(s, now_ms));
    uint64_t worse = standing_after(s, now_ms, false);

    assert_true(standing_is_out(worse, now_ms + 2 * STANDING_OUT_MS - 1));
    assert_false(standing_is_out(worse, now_ms + 2 * STANDING_OUT_MS));
    s = standing_after(s, now_ms, true);
    assert_false(standing_is_out(errors(s, now_ms, STANDING_ERRORS - 1), now_ms));
}

static void it_is_never_out_for_longer_than_that(void **state)
{
    (void)state;
    uint64_t s = errors(0, 0, STANDING_ERRORS);
    uint32_t now_ms = 0;

    for (int i = 0; i < 200; i++) {
        uint32_t out_ms = 0;

        while (standing_is_out(s, now_ms)) {
            now_ms += 100;
            out_ms += 100;
        }
        assert_in_range(out_ms, STANDING_OUT_MS, STANDING_OUT_MAX_MS);
        s = standing_after(s, now_ms, false);
    }
    /* Well for that long, and the next time is as the first. */
    now_ms += 3 * STANDING_OUT_MAX_MS;
    s = errors(standing_after(s, now_ms, true), now_ms, STANDING_ERRORS);
    now_ms += 3 * STANDING_OUT_MAX_MS;
    s = errors(standing_after(s, now_ms, true), now_ms, STANDING_ERRORS);
    assert_false(standing_is_out(s, now_ms + STANDING_OUT_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_slower_is_believed_at_once),
        cmocka_unit_test(it_is_tried_again_after_a_while),
        cmocka_unit_test(many_answers_count_as_few),
        cmocka_unit_test(the_average_stays_between_what_was_seen),
        cmocka_unit_test(a_new_one_is_tried_once),
        cmocka_unit_test(five_errors_in_a_row_and_it_is_out),
        cmocka_unit_test(who_comes_back_is_on_trial),
        cmocka_unit_test(it_is_never_out_for_longer_than_that),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
