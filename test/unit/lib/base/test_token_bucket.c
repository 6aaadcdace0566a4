#include "lib/base/token_bucket.h"

#include "test.h"

static const struct token_rate rate = {.per_second = 1000, .burst = 200};

static uint32_t take_all(struct token_bucket *b, kith_time now_us, uint32_t reserve_permille)
{
    uint32_t n = 0;
    while (token_bucket_take(b, rate, now_us, 1, reserve_permille))
        n++;
    return n;
}

static void bucket_allows_a_burst_and_then_its_rate(void **unused)
{
    (void)unused;
    struct token_bucket b = {0};
    assert_int_equal(take_all(&b, 5 * KITH_SEC, 0), 200);
    assert_int_equal(take_all(&b, 5 * KITH_SEC + 50 * KITH_MS, 0), 50);
    /* Nothing is lost to rounding, however often it is asked. */
    uint32_t n = 0;
    for (kith_time us = 0; us < KITH_SEC; us += 7)
        n += take_all(&b, 6 * KITH_SEC + us, 0);
    assert_in_range(n, 1199, 1200); /* the second, and the burst that had come back before */
    assert_int_equal(take_all(&b, 3600 * KITH_SEC, 0), 200);
}

static void reserve_is_kept_for_privileged_callers(void **unused)
{
    (void)unused;
    struct token_bucket b = {0};
    assert_int_equal(take_all(&b, 0, 500), 100);
    assert_int_equal(take_all(&b, 0, 200), 60);
    assert_int_equal(take_all(&b, 0, 0), 40);
    assert_false(token_bucket_can_take(&b, rate, 0, 1, 0));
}

static void cost_above_the_capacity_is_never_granted(void **unused)
{
    (void)unused;
    struct token_bucket b = {0};
    assert_false(token_bucket_take(&b, rate, 0, 201, 0));
    assert_true(token_bucket_take(&b, rate, 0, 200, 0));
    assert_false(token_bucket_take(&b, rate, 100 * KITH_MS, 101, 0));
    assert_true(token_bucket_take(&b, rate, 100 * KITH_MS, 100, 0));
}

static void stalled_or_reversed_clock_removes_no_tokens(void **unused)
{
    (void)unused;
    struct token_bucket b = {0};
    assert_true(token_bucket_take(&b, rate, KITH_SEC, 100, 0));
    assert_int_equal(take_all(&b, KITH_SEC - 1, 0), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bucket_allows_a_burst_and_then_its_rate),
        cmocka_unit_test(reserve_is_kept_for_privileged_callers),
        cmocka_unit_test(cost_above_the_capacity_is_never_granted),
        cmocka_unit_test(stalled_or_reversed_clock_removes_no_tokens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
