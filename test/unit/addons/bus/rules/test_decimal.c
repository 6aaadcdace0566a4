#include "addons/bus/rules/decimal.h"

#include "lib/base/rng.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

static struct decimal read(const char *text)
{
    struct decimal d;

    if (!decimal_read(&d, bytes_str(text)))
        fail_msg("%s is no number", text);
    return d;
}

static void is(struct decimal d, const char *text)
{
    struct buf out = {0};

    decimal_write(&out, d);
    assert_string_equal(buf_cstr(&out), text);
    buf_deinit(&out);
}

static void test_text(void **state)
{
    (void)state;
    static const char *const texts[][2] = {
        {"0", "0"},
        {"-0.0", "0"},
        {"12.50", "12.5"},
        {"-1e3", "-1000"},
        {"1E-3", "0.001"},
        {"0.000001", "0.000001"},
        {"0.0000000012", "1.2e-9"},
        {"123456789012345678", "123456789012345678"},
        {"1234567890123456785", "1234567890123456790"},
        {"999999999999999999.5", "1000000000000000000"},
        {"0.30000000000000004440892098500626", "0.300000000000000044"},
        {"1.7976931348623157e308", "1.7976931348623157e308"},
        {"1e-999999999999", "0"},
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        is(read(texts[i][0]), texts[i][1]);
}

static void test_invalid_numbers_are_rejected(void **state)
{
    (void)state;
    static const char *const texts[] = {"",   "-",   ".5",    "5.",    "1e",   "1e+",
                                        "1x", "--1", "1.2.3", "1e999", "0x10", "NaN"};
    struct decimal d;

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (decimal_read(&d, bytes_str(texts[i])))
            fail_msg("%s is a number", texts[i]);
    }
}

static void test_arithmetic(void **state)
{
    (void)state;
    struct decimal d;

    assert_true(decimal_add(&d, read("0.1"), read("0.2")));
    is(d, "0.3");
    assert_true(decimal_add(&d, read("1e30"), read("-1")));
    is(d, "1e30");
    assert_true(decimal_multiply(&d, read("13982875"), read("0.908")));
    is(d, "12696450.5");
    assert_true(decimal_divide(&d, read("10"), read("4")));
    is(d, "2.5");
    assert_true(decimal_divide(&d, read("2"), read("3")));
    is(d, "0.666666666666666667");
    assert_true(decimal_remainder(&d, read("-7.5"), read("2")));
    is(d, "-1.5");
    assert_false(decimal_divide(&d, read("1"), read("0")));
    assert_false(decimal_remainder(&d, read("1"), read("0")));
    assert_false(decimal_multiply(&d, read("1e300"), read("1e300")));
    is(decimal_round(read("2.345"), 2), "2.35");
    is(decimal_round(read("-1250"), -2), "-1300");
    is(decimal_round(read("0.4"), 0), "0");
    is(decimal_floor(read("-0.5")), "-1");
    is(decimal_floor(read("-1e-300")), "-1");
}

/* Uses numbers with few enough digits that long integers can hold them as multiples of 10^-4. */
static void test_numbers_agree_with_integers(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 7);
    for (int i = 0; i < 100000; i++) {
        int64_t size = (int64_t)1 << rng_below(&rng, 30), whole;
        int64_t a = rng_between(&rng, -size, size), b = rng_between(&rng, -size, size);
        struct decimal x = {a, -4}, y = {b, -4}, sum, product, quotient, back;

        assert_true(decimal_add(&sum, x, y));
        assert_int_equal(decimal_compare(sum, (struct decimal){a + b, -4}), 0);
        assert_int_equal(decimal_compare(x, decimal_round(y, 9)), (a > b) - (a < b));
        assert_true(decimal_multiply(&product, x, y));
        assert_int_equal(decimal_compare(product, (struct decimal){a * b, -8}), 0);
        assert_int_equal(decimal_to_int(&whole, x), true);
        assert_int_equal(whole, a / 10000);
        if (!b)
            continue;
        assert_true(decimal_divide(&quotient, product, y));
        assert_int_equal(decimal_compare(quotient, x), 0);
        assert_true(decimal_remainder(&back, x, y));
        assert_int_equal(decimal_compare(back, (struct decimal){a % b, -4}), 0);
    }
}

static void test_order_is_total_over_all_sizes(void **state)
{
    (void)state;
    static const char *const rising[] = {
        "-1e300", "-1e18", "-999999999999999999",  "-2", "-1e-300", "0",
        "1e-300", "0.1",   "0.100000000000000001", "1",  "1e17",    "1e40",
        "2e40"};

    for (int i = 0; i < 13; i++) {
        for (int j = 0; j < 13; j++)
            assert_int_equal(decimal_compare(read(rising[i]), read(rising[j])), (i > j) - (i < j));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text),
        cmocka_unit_test(test_invalid_numbers_are_rejected),
        cmocka_unit_test(test_arithmetic),
        cmocka_unit_test(test_numbers_agree_with_integers),
        cmocka_unit_test(test_order_is_total_over_all_sizes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
