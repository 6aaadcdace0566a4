#include "core/balance/budget.h"

#include "test.h"

static unsigned taken(uint64_t *budget, uint32_t now_ms)
{
    unsigned count = 0;

    while (budget_take(budget, now_ms))
        count++;
    return count;
}

static void ten_retries_per_second_accumulate(void **state)
{
    (void)state;
    uint64_t budget = 0;

    assert_int_equal(taken(&budget, 5), BUDGET_PER_S * BUDGET_WINDOW_S);
    assert_int_equal(taken(&budget, 5 + 1000), BUDGET_PER_S);
    assert_int_equal(taken(&budget, 5 + 1000 + 99), 0);
    assert_int_equal(taken(&budget, 5 + 1000 + 100), 1);
    assert_int_equal(taken(&budget, 3600000), BUDGET_PER_S * BUDGET_WINDOW_S);
}

static void a_fifth_of_the_requests_may_be_sent_again(void **state)
{
    (void)state;
    uint64_t budget = 0;

    taken(&budget, 0);
    for (int i = 0; i < 100; i++)
        budget = budget_add_request(budget, 0);
    assert_int_equal(taken(&budget, 0), 100 / BUDGET_RETRY_RATIO);
}

static void the_first_retry_goes_at_once(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 3);
    for (int i = 0; i < 1000; i++) {
        assert_int_equal(backoff_us(1, &rng), 0);
        assert_in_range(backoff_us(2, &rng), 0, BACKOFF_FIRST_US);
        assert_in_range(backoff_us(3, &rng), 0, 2 * BACKOFF_FIRST_US);
        assert_in_range(backoff_us(60, &rng), 0, BACKOFF_CEILING_US);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ten_retries_per_second_accumulate),
        cmocka_unit_test(a_fifth_of_the_requests_may_be_sent_again),
        cmocka_unit_test(the_first_retry_goes_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
