/* The arguments that a function gets, and the results that its caller does. */
#include "addons/bus/rpc/function_payload.h"

#include "test.h"

static void expect_input(struct function_spec spec, const char *type, const char *payload,
                         unsigned code, const char *text)
{
    struct function_book b = {0};
    struct function_input in = {0};
    struct buf why = {0};

    assert_int_equal(function_input_read(&in, function_book_add(&b, bytes_str("s"), &spec),
                                         bytes_str(type), bytes_str(payload), &why),
                     code);
    assert_int_equal(why.len > 0, code != 0);
    if (!code)
        assert_string_equal(buf_cstr(&in.text), text);
    function_input_deinit(&in);
    function_book_deinit(&b);
    buf_deinit(&why);
}

static void a_function_gets_only_what_was_validated(void **state)
{
    (void)state;
    struct function_spec json = {.input = bytes_str(
                                     "{\"properties\": {\"a\": {\"type\": \"number\"}}}")},
                         binary = {.input_type = bytes_str("image/png; v=1")};

    expect_input(json, "text/plain", " \n", 0, "{}");
    expect_input(json, "", "{\"a\": \"x\", \"a\": 1.10}", 0, "{\"a\":1.10}");
    expect_input(json, "", "{\"a\": 1, \"a\": \"x\"}", FUNCTION_INVALID, NULL);
    expect_input(json, "", "{", FUNCTION_INVALID, NULL);
    expect_input(binary, "Image/PNG", "{ ", 0, "{ ");
    expect_input(binary, "", "x", 0, "x");
    expect_input(binary, "image/gif", "x", FUNCTION_WRONG_TYPE, NULL);
}

static void expect_result(struct function_spec spec, const char *output, const char *expected)
{
    struct function_book b = {0};
    struct bytes result = bytes_str(output);
    struct buf why = {0};

    assert_int_equal(
        function_result_read(&result, function_book_add(&b, bytes_str("s"), &spec), &why),
        expected != NULL);
    assert_true(expected ? bytes_equal_str(result, expected) : why.len > 0);
    function_book_deinit(&b);
    buf_deinit(&why);
}

static void no_output_is_null(void **state)
{
    (void)state;
    struct function_spec number = {.output = bytes_str("{\"type\": \"number\"}")};

    expect_result((struct function_spec){0}, "\n", "null");
    expect_result(number, "1\n", "1");
    expect_result(number, "", NULL);
    expect_result(number, "one", NULL);
    expect_result((struct function_spec){.output_type = bytes_str("text/plain")}, "one\n", "one\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_function_gets_only_what_was_validated),
        cmocka_unit_test(no_output_is_null),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
