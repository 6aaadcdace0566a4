#include "lib/base/name_syntax.h"

#include "test.h"

static void test_path_stays_inside_its_directory(void **state)
{
    (void)state;
    static const char *const good[] = {"a", "conf/site.d/a b.conf", "...", ".env", "a..b/c"};
    static const char *const bad[] = {"",       "/",    "/etc/passwd", "..",   "../a",
                                      "a/../b", "a/..", "./a",         "a//b", "a/",
                                      "a/./b",  "a\nb", "a/\x7f"};
    char long_name[300];

    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
        assert_true(relpath_is_valid(bytes_str(good[i])));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(relpath_is_valid(bytes_str(bad[i])));
    for (size_t i = 0; i < sizeof(long_name); i++)
        long_name[i] = 'x';
    assert_true(relpath_is_valid(bytes_of((uint8_t *)long_name, 255)));
    assert_false(relpath_is_valid(bytes_of((uint8_t *)long_name, 256)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_path_stays_inside_its_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
