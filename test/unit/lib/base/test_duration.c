#include "lib/base/duration.h"

#include "test.h"

static void prints(kith_time us, const char *text)
{
    struct buf b = {0};

    duration_print(&b, us);
    assert_string_equal(buf_cstr(&b), text);
    buf_deinit(&b);
}

static void test_the_unit_keeps_two_digits(void **state)
{
    (void)state;
    prints(0, "0s");
    prints(1499 * KITH_MS, "1s");
    prints(1500 * KITH_MS, "2s");
    prints(120 * KITH_SEC, "120s");
    prints(10 * KITH_MIN, "10m");
    prints(KITH_HOUR, "60m");
    prints(36 * KITH_HOUR, "36h");
    prints(365 * 24 * KITH_HOUR, "365d");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_unit_keeps_two_digits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
