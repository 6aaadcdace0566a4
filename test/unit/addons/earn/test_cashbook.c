#include "addons/earn/cashbook.h"

#include "addons/earn/month_forecast.h"
#include "lib/base/rng.h"
#include "test.h"

#define AUGUST    679 /* 2026 */
#define AUGUST_1  INT64_C(1785542400)
#define DAY_OF(n) (AUGUST_1 / DAY_S + (n)-1)

static struct cashbook b;

static void enter(enum protocol protocol, int64_t at_s, money counted, money before)
{
    cashbook_add_reading(&b, &(struct account){.protocol = protocol},
                         &(struct reading){.node = "n", .counted = counted, .before = before},
                         at_s);
}

static int empty(void **state)
{
    (void)state;
    b = (struct cashbook){0};
    return 0;
}

static void test_earlier_earnings_are_assigned_to_no_hour(void **state)
{
    (void)state;
    enter(PROTOCOL_GRASS, AUGUST_1, 5000, 0);
    assert_true(b.earned == 0 && cashbook_day(&b, DAY_OF(1)) == 0 &&
                cashbook_month(&b, AUGUST) == 0);
    enter(PROTOCOL_GRASS, AUGUST_1 + HOUR_S, 5007, 0);
    enter(PROTOCOL_GRASS, AUGUST_1 + 2 * HOUR_S, 2, 0); /* the counter restarts */
    enter(PROTOCOL_GRASS, AUGUST_1 + 3 * HOUR_S, 5, 0);
    assert_true(b.earned == 10 && cashbook_day(&b, DAY_OF(1)) == 10);
}

static void test_month_rolls_over_between_polls(void **state)
{
    (void)state;
    enter(PROTOCOL_STORJ, AUGUST_1 - 2 * DAY_S, 900, 800);
    assert_true(b.earned == 0 && cashbook_month(&b, AUGUST - 1) == 900 &&
                cashbook_month(&b, AUGUST - 2) == 800);
    enter(PROTOCOL_STORJ, AUGUST_1 + DAY_S + HOUR_S, 50, 1001);
    assert_true(cashbook_day(&b, DAY_OF(-1)) == 50 && cashbook_day(&b, DAY_OF(0)) == 51);
    assert_true(cashbook_day(&b, DAY_OF(1)) == 48 && cashbook_day(&b, DAY_OF(2)) == 2);
    enter(PROTOCOL_STORJ, AUGUST_1 + DAY_S + 2 * HOUR_S, 49, 1005); /* both are corrected */
    assert_true(cashbook_month(&b, AUGUST - 1) == 1005 && cashbook_month(&b, AUGUST) == 49 &&
                b.earned == 154);
}

static void test_a_withdrawal_is_no_loss(void **state)
{
    const struct account a = {.protocol = PROTOCOL_STREAMR};

    (void)state;
    cashbook_add_reading(&b, &a, &(struct reading){.stakes = {{1, 100}, {2, 100}}, .stakes_n = 2},
                         AUGUST_1);
    cashbook_add_reading(&b, &a,
                         &(struct reading){.stakes = {{2, 3}, {1, 110}, {3, 1}}, .stakes_n = 3},
                         AUGUST_1 + 60);
    assert_true(b.earned == 14);
    for (money owed = 109; owed <= 110; owed++) /* an answer from an older block is no withdrawal */
        cashbook_add_reading(&b, &a, &(struct reading){.stakes = {{1, owed}}, .stakes_n = 1},
                             AUGUST_1 + 120);
    assert_true(b.earned == 14);
}

static void test_sums_add_up_and_are_stored(void **state)
{
    struct cashbook back;
    struct buf text = {0}, again = {0};
    struct rng r;
    money total = 0, months = 0;

    (void)state;
    rng_seed(&r, 2);
    enter(PROTOCOL_GRASS, AUGUST_1, 0, 0);
    for (int i = 0; i < 500; i++)
        enter(PROTOCOL_GRASS, b.at_s + rng_between(&r, -60, 3 * DAY_S), total += rng_u64(&r), 0);
    for (size_t i = 0; i < b.months_n; i++)
        months += b.months[i].sum;
    assert_true(b.earned == total && months == total && b.days_n == BOOK_DAYS);
    cashbook_add_failure(&b, "a \"quote\"\n", b.at_s);
    stored_write(&text, cashbook_fields, &b);
    assert_true(stored_read(&back, sizeof(back), cashbook_fields, buf_bytes(&text)));
    stored_write(&again, cashbook_fields, &back);
    assert_true(back.earned == total && bytes_equal(buf_bytes(&text), buf_bytes(&again)));
    assert_false(stored_read(&back, sizeof(back), cashbook_fields,
                             bytes_str("{\"account\":1,\"at_s\":-1}")));
    assert_int_equal(back.account, 0);
    buf_deinit(&text);
    buf_deinit(&again);
}

static int64_t wait_s(int64_t failures, int64_t retry_s, uint64_t random)
{
    b.failures = failures;
    cashbook_schedule(&b, &(struct account){.protocol = PROTOCOL_STORJ, .every_s = 60}, retry_s,
                      random);
    return b.next_s - b.tried_s;
}

static void test_polls_are_a_minute_apart_at_least(void **state)
{
    (void)state;
    b.tried_s = AUGUST_1 + DAY_S;
    for (uint64_t random = 0; random < 20; random++)
        assert_in_range(wait_s(0, 0, random), 61, 66);
    assert_int_not_equal(wait_s(0, 0, 1), wait_s(0, 0, 2));
    assert_int_equal(wait_s(3, 0, 0), 241);
    assert_int_equal(wait_s(1000, 0, 0), 481);
    assert_int_equal(wait_s(1, 1200, 0), 1201);
    assert_int_equal(wait_s(1, INT64_MAX, 0), 6 * HOUR_S + 1);
    b.tried_s = AUGUST_1 - 100;
    assert_int_equal(wait_s(0, 0, 0), 400);
}

static void test_forecast_interval_covers_nine_months_in_ten(void **state)
{
    struct rng r;
    int within = 0;

    (void)state;
    rng_seed(&r, 3);
    for (int round = 0; round < 1000; round++) {
        int64_t asked = rng_between(&r, 5, 28);
        struct month_forecast f = {0};
        money total = 0;

        b = (struct cashbook){0};
        for (int64_t day = 0; day <= 31; day++) {
            enter(PROTOCOL_GRASS, AUGUST_1 + day * DAY_S, total, 0);
            total += rng_between(&r, MILLION, 2 * MILLION) + rng_between(&r, 0, MILLION);
            f = day == asked ? month_forecast(&b, 6, b.at_s) : f;
        }
        assert_true(f.banded && f.low < f.expected && f.expected < f.high);
        within += f.low <= cashbook_month(&b, AUGUST) && cashbook_month(&b, AUGUST) <= f.high;
    }
    assert_in_range(within, 860, 940);
}

static void test_new_account_has_no_forecast_interval(void **state)
{
    (void)state;
    enter(PROTOCOL_STORJ, AUGUST_1 + 30 * DAY_S, 500, 0);
    assert_false(month_forecast(&b, 6, b.at_s).known);
    enter(PROTOCOL_STORJ, AUGUST_1 + 30 * DAY_S + HOUR_S, 510, 0);
    struct month_forecast f = month_forecast(&b, 6, b.at_s);

    assert_true(f.known && !f.banded && f.expected == 740);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_earlier_earnings_are_assigned_to_no_hour, empty),
        cmocka_unit_test_setup(test_month_rolls_over_between_polls, empty),
        cmocka_unit_test_setup(test_a_withdrawal_is_no_loss, empty),
        cmocka_unit_test_setup(test_sums_add_up_and_are_stored, empty),
        cmocka_unit_test_setup(test_polls_are_a_minute_apart_at_least, empty),
        cmocka_unit_test_setup(test_forecast_interval_covers_nine_months_in_ten, empty),
        cmocka_unit_test_setup(test_new_account_has_no_forecast_interval, empty)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
