#include "lib/base/variables.h"

#include "test.h"

static void test_finds_one_after_the_other(void **state)
{
    (void)state;
    struct bytes text = bytes_str("$5 to ${addr}:${port.http.x}$");
    struct variable v;

    assert_true(variable_next(text, 0, &v));
    assert_int_equal(v.start, 6);
    assert_int_equal(v.end, 13);
    assert_true(v.closed);
    assert_true(bytes_equal_str(v.name, "addr"));
    assert_int_equal(v.arg.len, 0);

    assert_true(variable_next(text, v.end, &v));
    assert_true(bytes_equal_str(v.name, "port"));
    assert_true(bytes_equal_str(v.arg, "http.x"));
    assert_false(variable_next(text, v.end, &v));
}

static void test_a_missing_brace_shows(void **state)
{
    (void)state;
    struct bytes text = bytes_str("a${addr");
    struct variable v;

    assert_true(variable_next(text, 0, &v));
    assert_false(v.closed);
    assert_int_equal(v.end, text.len);
    assert_true(variable_next(bytes_str("${"), 0, &v));
    assert_int_equal(v.name.len, 0);
}

static void test_text_without_variables(void **state)
{
    (void)state;
    const char *none[] = {"", "$", "$$", "addr}", "$ {addr}", "{addr}"};
    struct variable v;

    for (size_t i = 0; i < sizeof(none) / sizeof(*none); i++)
        assert_false(variable_next(bytes_str(none[i]), 0, &v));
    assert_false(variable_next((struct bytes){0}, 0, &v));
    assert_true(variable_next(bytes_str("$${}"), 0, &v));
    assert_int_equal(v.start, 1);
}

static void test_the_slot_of_a_group(void **state)
{
    (void)state;
    static const char *const wrong[] = {"", "0", "0.", ".p", "a.p", "-1.p", "1x.p", "1234567.p"};
    struct bytes port;
    uint32_t slot;

    assert_true(variable_parse_slot(bytes_str("12.a.b"), &slot, &port));
    assert_int_equal(slot, 12);
    assert_true(bytes_equal_str(port, "a.b"));
    for (size_t k = 0; k < sizeof(wrong) / sizeof(wrong[0]); k++)
        assert_false(variable_parse_slot(bytes_str(wrong[k]), &slot, &port));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_finds_one_after_the_other),
        cmocka_unit_test(test_a_missing_brace_shows),
        cmocka_unit_test(test_text_without_variables),
        cmocka_unit_test(test_the_slot_of_a_group),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
