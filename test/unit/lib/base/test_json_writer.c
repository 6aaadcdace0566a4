#include "lib/base/json_writer.h"

#include "lib/base/rng.h"
#include "test.h"

#include <jansson.h>

static void commas_are_inserted_automatically(void **state)
{
    (void)state;
    struct buf out = {0};
    const struct bytes texts[] = {bytes_str("x"), bytes_str("y")};

    json_open(&out, '{');
    json_put_unsigned(&out, "big", UINT64_MAX);
    json_name(&out, "less");
    json_number(&out, INT64_MIN);
    json_put_bool(&out, "yes", true);
    json_put_texts(&out, "none", NULL, 0);
    json_put_texts(&out, "two", texts, 2);
    json_name(&out, "map");
    json_open(&out, '{');
    json_put_string(&out, "k", "v");
    json_put_string(&out, "l", "w");
    json_close(&out, '}');
    json_name(&out, "list");
    json_open(&out, '[');
    json_open(&out, '{');
    json_close(&out, '}');
    json_open(&out, '[');
    json_close(&out, ']');
    json_text(&out, bytes_str("{"));
    json_text(&out, bytes_str(","));
    json_close(&out, ']');
    json_close(&out, '}');
    assert_string_equal(buf_cstr(&out),
                        "{\"big\":18446744073709551615,\"less\":-9223372036854775808,\"yes\":true,"
                        "\"none\":[],\"two\":[\"x\",\"y\"],\"map\":{\"k\":\"v\",\"l\":\"w\"},"
                        "\"list\":[{},[],\"{\",\",\"]}");
    buf_deinit(&out);
}

/* What jansson reads back is what was written. */
static void every_character_survives(void **state)
{
    (void)state;
    struct buf text = {0}, out = {0};

    for (unsigned c = 1; c < 0x80; c++)
        buf_byte(&text, (uint8_t)c);
    buf_str(&text, "\xc3\xa4\xe2\x82\xac\xf0\x9f\x90\x99");
    json_text(&out, buf_bytes(&text));
    json_t *back = json_loadb((const char *)out.data, out.len, JSON_DECODE_ANY, NULL);

    assert_non_null(back);
    assert_int_equal(json_string_length(back), text.len);
    assert_memory_equal(json_string_value(back), text.data, text.len);
    for (size_t i = 0; i < out.len; i++)
        assert_true(out.data[i] >= 0x20);
    json_decref(back);
    buf_deinit(&text);
    buf_deinit(&out);
}

static void jansson_reads_every_style_back(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 4000; round++) {
        struct buf text = {0}, out = {0};

        for (uint64_t n = rng_below(&rng, 40); n > 0; n--) {
            if (rng_below(&rng, 8))
                buf_byte(&text, (uint8_t)rng_below(&rng, 0x80));
            else
                buf_str(&text, "\xe2\x82\xac");
        }
        json_quote(&out, buf_bytes(&text), (enum json_style)(round % (JSON_STYLE_NUMERIC + 1)));
        json_t *back = json_loads(buf_cstr(&out), JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);

        assert_non_null(back);
        assert_true(bytes_equal(bytes_of(json_string_value(back), json_string_length(back)),
                                buf_bytes(&text)));
        json_decref(back);
        buf_deinit(&text);
        buf_deinit(&out);
    }
}

/* Audit lines are hashed, so their bytes may never change. */
static void each_style_keeps_its_bytes(void **state)
{
    (void)state;
    static const char *const expected[] = {
        [JSON_STYLE_SHORT] = "\\\"\\\\\\b\\t\\n\\f\\r\\u001b\\u007f/",
        [JSON_STYLE_MINIMAL] = "\\\"\\\\\\u0008\\u0009\\u000a\\u000c\\u000d\\u001b\x7f/",
        [JSON_STYLE_AUDIT] = "\\\"\\\\\\u0008\\u0009\\n\\u000c\\u000d\\u001b\\u007f/",
        [JSON_STYLE_NUMERIC] = "\\u0022\\u005c\\u0008\\u0009\\u000a\\u000c\\u000d\\u001b\\u007f/",
    };

    for (enum json_style style = 0; style <= JSON_STYLE_NUMERIC; style++) {
        struct buf out = {0};

        json_escape(&out, bytes_str("\"\\\b\t\n\f\r\x1b\x7f/"), style);
        assert_string_equal(buf_cstr(&out), expected[style]);
        buf_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commas_are_inserted_automatically),
        cmocka_unit_test(every_character_survives),
        cmocka_unit_test(jansson_reads_every_style_back),
        cmocka_unit_test(each_style_keeps_its_bytes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
