#include "lib/jsonschema/json_exact.h"

#include "test.h"

#include <stdlib.h>
#include <string.h>

static void assert_written(const char *text, size_t flags, const char *wanted)
{
    json_t *value = json_exact_read(bytes_str(text), 0, NULL);
    struct buf out = {0};

    assert_non_null(value);
    json_exact_write(&out, value, flags);
    assert_string_equal(buf_cstr(&out), wanted);
    buf_deinit(&out);
    json_decref(value);
}

static void values_that_jansson_changes_or_refuses_are_kept(void **state)
{
    (void)state;
    static const char *const texts[] = {"1798271590.081953",
                                        "0.1",
                                        "1.50",
                                        "-0",
                                        "1E+400",
                                        "1e-400",
                                        "9223372036854775807",
                                        "-9223372036854775809",
                                        "123456789012345678901234567890",
                                        "\"a\\u0000b\"",
                                        "\"\\ud800\"",
                                        "\"\\udc00\\ud800\"",
                                        "\"\\\\u0000\"",
                                        "[{\"a\":{\"\\u0000\":1}}]",
                                        "{\"\\u0000\":[1.0,{},[]],\"\\udfff\":{\"a\":null}}"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        assert_written(texts[i], JSON_COMPACT, texts[i]);
}

static void the_layout_is_that_of_jansson(void **state)
{
    (void)state;
    static const char text[] =
        " {\"b\": [0.5, true, {}], \"a\": {\"c\": \"\\u00e4\\ud83d\\ude00\"}} ";
    static const size_t flags[] = {0, JSON_COMPACT, JSON_INDENT(2), JSON_SORT_KEYS};
    json_t *theirs = json_loads(text, 0, NULL);

    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        char *wanted = json_dumps(theirs, flags[i]);

        assert_written(text, flags[i], wanted);
        free(wanted);
    }
    json_decref(theirs);
}

static void invalid_json_is_rejected(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",    "-",    "01",      "1.",        ".5",      "1e",         "+1",
        "NaN", "tru",  "[1,]",    "[1 2]",     "{\"a\"}", "{\"a\":1,}", "{a:1}",
        "\"a", "\"\\", "\"\\x\"", "\"\\u12\"", "\"\n\"",  "\"\3771\"",  "1 1"};
    json_error_t error;

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (json_exact_read(bytes_str(texts[i]), 0, NULL))
            fail_msg("accepted: %s", texts[i]);
    }
    assert_null(json_exact_read(bytes_str("[1 2]"), 0, &error));
    assert_string_equal(error.text, "',' or ']' is expected");
    assert_int_equal(error.position, 4);
    assert_null(json_exact_read(bytes_str("{\"a\":1,\"a\":2}"), JSON_REJECT_DUPLICATES, NULL));
}

static void nesting_is_limited(void **state)
{
    (void)state;
    static char text[2 * (JSON_EXACT_DEPTH_MAX + 1)];
    json_error_t error;

    memset(text, '[', sizeof(text) / 2);
    memset(text + sizeof(text) / 2, ']', sizeof(text) / 2);
    json_t *deepest = json_exact_read(bytes_of(text + 1, sizeof(text) - 2), 0, NULL);

    assert_non_null(deepest);
    json_decref(deepest);
    assert_null(json_exact_read(bytes_of(text, sizeof(text)), 0, &error));
    assert_non_null(strstr(error.text, "nested"));
}

static void a_validator_sees_numbers_and_strings(void **state)
{
    (void)state;
    json_t *value = json_exact_read(bytes_str("[2.50, 1e400, \"\\ud800\\u0000\"]"), 0, NULL);
    json_t *wanted =
        json_loads("[2.5, 1.7976931348623157e308, \"\\ufffd\\u0000\"]", JSON_ALLOW_NUL, NULL);
    json_t *plain = json_exact_approximate(value);

    assert_true(json_equal(plain, wanted));
    json_decref(plain);
    json_decref(wanted);
    json_decref(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_that_jansson_changes_or_refuses_are_kept),
        cmocka_unit_test(the_layout_is_that_of_jansson),
        cmocka_unit_test(invalid_json_is_rejected),
        cmocka_unit_test(nesting_is_limited),
        cmocka_unit_test(a_validator_sees_numbers_and_strings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
