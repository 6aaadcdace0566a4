#include "addons/earn/money.h"

#include "lib/base/rng.h"
#include "test.h"

static void is(const char *text, unsigned scale, const char *written)
{
    struct buf out = {0};
    money m;

    assert_true(money_read(&m, bytes_str(text), scale));
    money_write(&out, m, scale);
    assert_string_equal(buf_cstr(&out), written);
    buf_deinit(&out);
}

static void test_no_digit_is_lost(void **state)
{
    (void)state;
    is("123456789.123456789012345678", 18, "123456789.123456789012345678");
    is("0.1", 18, "0.10");
    is("-0.0000005", 6, "-0.000001");
    is("0.00000049", 6, "0.00");
    is("1.5e-7", 9, "0.00000015");
    is("12E+2", 0, "1200");
    is("1e-999999999999", 18, "0.00");
    is("0e999999999999", 18, "0.00");
}

static void test_invalid_amounts_are_rejected(void **state)
{
    static const char *const wrong[] = {"",    "-",    ".5",  "5.", "1,5",  "1e",
                                        "1e+", "0x10", "NaN", "1 ", "1e13", "1e99999"};
    money m;

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        assert_false(money_read(&m, bytes_str(wrong[i]), 18));
}

static void test_amounts_round_trip(void **state)
{
    struct rng r;

    (void)state;
    rng_seed(&r, 1);
    for (int i = 0; i < 2000; i++) {
        money m = (money)rng_between(&r, -WORTH_MAX, WORTH_MAX) * rng_between(&r, 0, WORTH_MAX),
              back;
        unsigned scale = (unsigned)rng_below(&r, 19);
        struct buf out = {0};

        money_write(&out, m, scale);
        assert_true(money_read(&back, buf_bytes(&out), scale) && back == m);
        buf_deinit(&out);
    }
}

static void test_conversion_by_exchange_rate(void **state)
{
    money quarter = money_pow10(RATE_SCALE) / 4;
    worth w;

    (void)state;
    assert_true(money_to_worth(&w, 50 * money_pow10(18), 18, quarter));
    assert_int_equal(w, 12500000);
    assert_true(money_to_worth(&w, -2 * MILLION, 6, quarter));
    assert_true(w == -500000);
    assert_false(money_to_worth(&w, 1, 6, 0)); /* a missing rate is not guessed */
    assert_false(money_to_worth(&w, MONEY_MAX, 18, quarter));
    assert_false(money_to_worth(&w, MONEY_MAX, 6, MONEY_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_digit_is_lost),
                                       cmocka_unit_test(test_invalid_amounts_are_rejected),
                                       cmocka_unit_test(test_amounts_round_trip),
                                       cmocka_unit_test(test_conversion_by_exchange_rate)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
