#include "addons/bus/rules/expr.h"

#include "lib/base/rng.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char message[] =
    "{\"kind\": \"placed\", \"total\": 250.5, \"country\": \"de\", \"order\": {\"id\": 17, \"lines\": [{\"price\": 3}]},"
    "\"tags\": [\"new\", \"b2b\"], \"paid\": false, \"unit-price\": 2, \"at\": \"2026-12-24T19:28:00.250+01:00\", \"none\": null}";

/* Evaluates the expression on the message. Writes the value as JSON, or "COLUMN: WHY". */
static void eval(struct buf *out, const char *text)
{
    static const char *const about[] = {"@subject", NULL};
    struct arena mem = {0};
    struct expr_scope scope = {.mem = &mem, .meta = about};
    struct value fields[JSON_FIELDS_MAX];
    struct expr_error error;
    const struct expr *e;

    buf_reset(out);
    if (expr_parse(&e, bytes_str(text), &scope, &error)) {
        buf_printf(out, "%zu: %s", error.at + 1, error.why);
    } else {
        assert_true(
            json_pick_fields(fields, scope.fields, scope.fields_n, bytes_str(message), &mem));
        uint32_t subject = expr_find_meta(&scope, "@subject");

        if (subject != UINT32_MAX)
            fields[subject] = value_text(bytes_str("shop.order.17"));
        struct value v = expr_eval(e, fields, NULL, &mem);

        value_write(out, &v);
        assert_int_equal(expr_is_true(e, fields, &mem), v.kind == VALUE_BOOL && v.truth);
    }
    arena_deinit(&mem);
}

static void all_are(const char *const (*texts)[2], size_t n)
{
    struct buf out = {0};

    for (size_t i = 0; i < n; i++) {
        eval(&out, texts[i][0]);
        if (strcmp(buf_cstr(&out), texts[i][1]) != 0)
            fail_msg("%s\n is %s\nnot %s", texts[i][0], buf_cstr(&out), texts[i][1]);
    }
    buf_deinit(&out);
}

static void test_values(void **state)
{
    (void)state;
    static const char *const texts[][2] = {
        {"kind == \"placed\" and total > 100", "true"},
        {"kind == 'paid' or total >= 250.50 and country != `at`", "true"},
        {"(kind == 'paid' or total > 1) and country == 'at'", "false"},
        {"not kind == 'paid'", "true"},
        {"not not paid", "false"},
        {"country in [\"de\", 'at', -5, null]", "true"},
        {"country in [\"at\"]", "false"},
        {"order.id not in [17]", "false"},
        {"'new' in tags and tags contains 'b2b' and 'id' in order and 'lace' in kind", "true"},
        {"tags not contains 'old'", "true"},
        {"kind like 'p*a*d' and kind like 'placed' and not kind like 'p*x*' and kind not like '*place'",
         "true"},
        {"none is null and gone is empty and tags is not empty and kind is not null", "true"},
        {"round(total * 0.908, 2)", "227.45"},
        {"1 + 2 * 3 - -4 / 8 % 3", "7.5"},
        {"order.lines.0.price * [\"unit-price\"]", "6"},
        {"order[\"lines\"].0.price", "3"},
        {"kind + '-' + text(order.id)", "\"placed-17\""},
        {"kind + 3", "null"},
        {"total / 0 > 1", "false"},
        {"kind > 3 or kind < 3 or kind == 3", "false"},
        {"upper(kind) + lower('ABC')", "\"PLACEDabc\""},
        {"length(tags) + length('\xc3\xa4h') + length(order)", "6"},
        {"if(total > 100, 'big', 'small')", "\"big\""},
        {"default(gone, kind)", "\"placed\""},
        {"word(@subject, 2)", "\"order\""},
        {"time(at)", "1798136880250"},
        {"time('1970-01-01 00:00:01') == 1s and 1d == 24h and 1.5m == 90000", "true"},
        {"floor(2.7) + abs(-1) + number('3')", "6"},
        {"paid == false and paid != null", "true"},
        {"order", "{\"id\": 17, \"lines\": [{\"price\": 3}]}"},
    };

    all_are(texts, sizeof(texts) / sizeof(*texts));
}

static void test_errors_report_their_position(void **state)
{
    (void)state;
    static const char *const texts[][2] = {
        {"", "1: a value is missing"},
        {"kind = 'placed'", "6: write == to test for equality"},
        {"kind == 'placed' && paid", "18: write and, or, not"},
        {"kind == 'placed", "9: this quote is not closed"},
        {"(total > 1", "11: this parenthesis is not closed"},
        {"total > 1 total", "11: a value must be followed by an operator, `and`, `or`, or the end"},
        {"total > 1 > 2", "11: a value must be followed by an operator, `and`, `or`, or the end"},
        {"total >", "8: a value is missing"},
        {"total > and", "9: a value is missing"},
        {"total > 15x", "9: invalid number; durations are written 10ms, 5s, 15m, 2h or 1d"},
        {"1 + squash(total)", "5: there is no function squash()"},
        {"1 + @size", "5: there is no @size here"},
        {"round()", "1: round() takes 1 to 2 values"},
        {"total in [kind]", "11: list values must be separated by commas: [\"de\", \"at\"]"},
        {"a.b.c.d.e.f.g.h.i == 1", "1: a field has at most 8 names"},
        {"sum(total) > 3",
         "1: aggregates such as count and sum are allowed only in what a window sets"},
        {"kind is nothing", "9: `is` must be followed by empty, null, not empty or not null"},
        {"price $ 3", "7: unexpected character: strings must be in \"quotes\""},
    };

    all_are(texts, sizeof(texts) / sizeof(*texts));
}

static void repeat(struct buf *out, const char *text, int times)
{
    while (times--)
        buf_str(out, text);
}

/* Every nesting construct is rejected quickly at a depth of 10,000. */
static void test_depth_and_length(void **state)
{
    (void)state;
    static const char *const nests[][3] = {
        {"(", "1", ")"},   {"not ", "paid", ""},  {"-", "1", ""},     {"if(", "1", ",1)"},
        {"1 + ", "1", ""}, {"paid or ", "1", ""}, {"abs(", "1", ")"}, {"a.", "a", ""}};
    struct buf text = {0}, out = {0};
    clock_t before = clock();

    for (size_t i = 0; i < sizeof(nests) / sizeof(*nests); i++) {
        for (int levels = 10000; levels >= 600; levels -= 9400) {
            buf_reset(&text);
            repeat(&text, nests[i][0], levels);
            buf_str(&text, nests[i][1]);
            repeat(&text, nests[i][2], levels);
            eval(&out, buf_cstr(&text));
            if (levels == 10000)
                assert_string_equal(buf_cstr(&out), "1: it is too long: 4096 bytes at most");
            else if (strchr("(i1pa", nests[i][0][0])) /* a row of signs means no more than one */
                assert_non_null(strstr(buf_cstr(&out), " at most"));
        }
    }
    assert_true(clock() - before < CLOCKS_PER_SEC);
    buf_deinit(&text);
    buf_deinit(&out);
}

/* A backtracking search would take years here. */
static void test_time_is_bounded(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct expr_scope scope = {.mem = &mem};
    struct expr_error error;
    const struct expr *e;
    struct value fields[2];
    size_t size = 1 << 20;
    uint8_t *text = arena_alloc(&mem, size);
    clock_t before = clock();

    memset(text, 'a', size);
    text[size / 2 - 1] = 'b';
    assert_int_equal(
        expr_parse(&e, bytes_str("part in all or all like '*a*ab*aab*c'"), &scope, &error), 0);
    fields[0] = value_text(bytes_of(text, size / 2));
    fields[1] = value_text(bytes_of(text + size / 2, size / 2));
    assert_false(expr_is_true(e, fields, &mem));
    assert_true(clock() - before < CLOCKS_PER_SEC);
    arena_deinit(&mem);
}

/* Any tree of values and joins, written out and computed here as well. */
static bool make(struct rng *rng, struct buf *out, int depth)
{
    static const char *const leaves[] = {"kind == 'placed'", "paid",         "total > 300",
                                         "3 in [1, 3]",      "gone is null", "gone == 5"};
    static const bool truths[] = {true, false, false, true, true, false};
    uint64_t kind = depth ? rng_below(rng, 4) : 0;

    if (kind == 0) {
        size_t i = rng_below(rng, 6);

        buf_str(out, leaves[i]);
        return truths[i];
    }
    buf_str(out, kind == 3 ? "not (" : "(");
    bool ret = make(rng, out, depth - 1);

    buf_str(out, kind == 3 ? ")" : kind == 1 ? ") and (" : ") or (");
    if (kind == 3)
        return !ret;
    bool other = make(rng, out, depth - 1);

    buf_byte(out, ')');
    return kind == 1 ? ret && other : ret || other;
}

static void test_logical_operators_follow_boolean_logic(void **state)
{
    (void)state;
    struct buf text = {0}, out = {0};
    struct rng rng;

    rng_seed(&rng, 11);
    for (int i = 0; i < 3000; i++) {
        buf_reset(&text);
        bool wanted = make(&rng, &text, 5);

        eval(&out, buf_cstr(&text));
        if (text.len <= EXPR_BYTES_MAX && strcmp(buf_cstr(&out), wanted ? "true" : "false") != 0)
            fail_msg("seed 11, %d: %s is %s", i, buf_cstr(&text), buf_cstr(&out));
    }
    buf_deinit(&text);
    buf_deinit(&out);
}

static void test_long_numbers(void **state)
{
    (void)state;
    static const char *const texts[][2] = {
        {"1541815603606036481", "1541815603606036481"},
        {"1541815603606036481 == 1541815603606036482", "false"},
        {"1541815603606036481 < 1541815603606036482", "true"},
        {"-1541815603606036481 > -1541815603606036482", "true"},
        {"1541815603606036481 == 1541815603606036481.00", "true"},
        {"1541815603606036481 in [1541815603606036482, -1541815603606036481]", "false"},
        {"0.12345678901234567891 > 0.1234567890123456789", "true"},
        {"abs(-18446744073709551615)", "18446744073709551615"},
        {"text(number('0018446744073709551615'))", "\"18446744073709551615\""},
    };

    all_are(texts, sizeof(texts) / sizeof(*texts));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_errors_report_their_position),
        cmocka_unit_test(test_depth_and_length),
        cmocka_unit_test(test_time_is_bounded),
        cmocka_unit_test(test_logical_operators_follow_boolean_logic),
        cmocka_unit_test(test_long_numbers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
