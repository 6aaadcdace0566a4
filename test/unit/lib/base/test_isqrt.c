#include "lib/base/isqrt.h"

#include "test.h"

static void the_root_is_rounded_down(void **state)
{
    (void)state;
    assert_int_equal(isqrt(0), 0);
    assert_int_equal(isqrt(UINT64_MAX), UINT32_MAX);
    for (uint64_t root = 1; root <= UINT32_MAX; root += 1 + root / 7) {
        assert_int_equal(isqrt(root * root), root);
        assert_int_equal(isqrt(root * root - 1), root - 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_root_is_rounded_down)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
