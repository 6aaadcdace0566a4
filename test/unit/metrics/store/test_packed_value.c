#include "metrics/store/packed_value.h"

#include "lib/base/rng.h"
#include "test.h"

static void small_numbers_are_kept_exactly(void **unused)
{
    (void)unused;
    for (uint64_t v = 0; v < 1000; v++)
        assert_int_equal(packed_value_unpack(packed_value_pack(v)), v);
    assert_int_equal(packed_value_unpack(packed_value_pack((1u << 27) - 1)), (1u << 27) - 1);
    assert_int_equal(packed_value_unpack(packed_value_pack(1u << 27)), 1u << 27);
}

static void missing_value_differs_from_zero(void **unused)
{
    (void)unused;
    assert_int_equal(packed_value_pack(METRIC_NONE), PACKED_VALUE_GAP);
    assert_int_equal(packed_value_unpack(PACKED_VALUE_GAP), METRIC_NONE);
    assert_int_not_equal(packed_value_pack(0), PACKED_VALUE_GAP);
}

static void large_numbers_are_almost_exact(void **unused)
{
    (void)unused;
    struct rng rng;
    rng_seed(&rng, 1);
    for (int i = 0; i < 100000; i++) {
        uint64_t v = rng_u64(&rng) >> (6 + rng_below(&rng, 50)),
                 is = packed_value_unpack(packed_value_pack(v));
        uint64_t off = is > v ? is - v : v - is;
        assert_true(off <= v >> 26);
    }
}

static void oversized_values_saturate(void **unused)
{
    (void)unused;
    uint64_t largest = packed_value_unpack(packed_value_pack(METRIC_NONE - 1));
    assert_int_not_equal(largest, METRIC_NONE);
    assert_true(largest > (uint64_t)1 << 57);
    assert_int_equal(packed_value_unpack(packed_value_pack((uint64_t)1 << 60)), largest);
    assert_int_equal(packed_value_unpack(packed_value_pack(largest)), largest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_numbers_are_kept_exactly),
        cmocka_unit_test(missing_value_differs_from_zero),
        cmocka_unit_test(large_numbers_are_almost_exact),
        cmocka_unit_test(oversized_values_saturate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
