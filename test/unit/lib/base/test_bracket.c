#include "lib/base/bracket.h"

#include "test.h"

static void only_a_complete_quoted_subscript_is_skipped(void **unused)
{
    (void)unused;
    assert_int_equal(bracket_end(bytes_str("a[\"b-c\"].d"), 1), 8);
    assert_int_equal(bracket_end(bytes_str("[\"\"]"), 0), 4);
    assert_int_equal(bracket_end(bytes_str("a[\"b\""), 1), 1);
    assert_int_equal(bracket_end(bytes_str("a[\"b"), 1), 1);
    assert_int_equal(bracket_end(bytes_str("a[0]"), 1), 1);
    assert_int_equal(bracket_end(bytes_str("a["), 1), 1);
    assert_int_equal(bracket_end(bytes_str("a"), 1), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_complete_quoted_subscript_is_skipped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
