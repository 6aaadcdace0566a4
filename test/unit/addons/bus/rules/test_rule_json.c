#include "addons/bus/rules/rule_json.h"

#include "test.h"

#include <string.h>

static struct json_field field(const char *a, const char *b, const char *c)
{
    struct json_field f = {.names = {bytes_str(a), bytes_str(b ? b : ""), bytes_str(c ? c : "")}};

    f.names_n = c ? 3 : b ? 2 : 1;
    return f;
}

static void is(const struct value *v, const char *text)
{
    struct buf out = {0};

    value_write(&out, v);
    assert_string_equal(buf_cstr(&out), text);
    buf_deinit(&out);
}

static void test_fields(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct json_field fields[] = {field("id", NULL, NULL),    field("order", "lines", "1"),
                                  field("order", NULL, NULL), field("order", "total", NULL),
                                  field("no", "such", NULL),  field("na\"me", NULL, NULL)};
    struct value v[6];
    struct bytes text = bytes_str(
        " {\"x\": [{}, [ ], {\"id\": 3}], \"id\": 1.50, \"order\": {\"lines\": [1, {\"a\" : 2}], \"total\":-3e1},"
        "\"na\\\"me\": \"\\u00e4\\ud83d\\ude00\\n\\ud800\", \"no\": true, \"id\": \"last\"}\n");

    assert_true(json_pick_fields(v, fields, 6, text, &mem));
    is(&v[0], "\"last\"");
    is(&v[1], "{\"a\" : 2}");
    assert_int_equal(v[2].kind, VALUE_OBJECT);
    is(&v[3], "-30");
    is(&v[4], "null");
    is(&v[5], "\"\xc3\xa4\xf0\x9f\x98\x80\\u000a\\ud800\"");
    assert_true(json_pick_fields(v, fields, 1, bytes_str("[1, 2]"), &mem));
    assert_true(json_pick_fields(v, fields, 1, bytes_str("17"), &mem));
    arena_deinit(&mem);
}

static void test_invalid_json_is_rejected(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "",
        "{",
        "{}x",
        "{\"a\"}",
        "{\"a\":}",
        "{\"a\":1,}",
        "{a:1}",
        "{\"a\":01}",
        "{\"a\":1.}",
        "{\"a\":tru}",
        "{\"a\":\"\\x\"}",
        "{\"a\":\"\n\"}",
        "[1 2]",
        "[1,]",
        "[}",
        "{\"a\":[1}}",
        "{\"a\":1]",
        "\"abc",
        "{\"a\":\"\\u12g4\"}",
        "-",
        "{\"a\":1 \"b\":2}",
    };
    struct arena mem = {0};
    struct json_field id = field("a", NULL, NULL);
    struct value v;

    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        if (json_pick_fields(&v, &id, 1, bytes_str(bad[i]), &mem))
            fail_msg("%s is JSON", bad[i]);
        assert_int_equal(v.kind, VALUE_NONE);
    }
    arena_deinit(&mem);
}

static void test_depth_is_bounded(void **state)
{
    (void)state;
    static char text[200001];
    struct arena mem = {0};
    struct value v;

    memset(text, '[', 100000);
    memset(text + 100000, ']', 100000);
    assert_int_equal(json_parse_value(&v, bytes_of(text, 200000), &mem), 0);
    assert_int_equal(
        json_parse_value(&v, bytes_of(text + 100000 - JSON_DEPTH_MAX, 2 * JSON_DEPTH_MAX), &mem),
        2 * JSON_DEPTH_MAX);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fields),
        cmocka_unit_test(test_invalid_json_is_rejected),
        cmocka_unit_test(test_depth_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
