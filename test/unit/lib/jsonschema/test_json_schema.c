/* What a schema allows and forbids, and what it may cost. */
#include "lib/jsonschema/json_schema.h"

#include "data.h"
#include "lib/base/rng.h"
#include "test.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static json_t *parse(const char *text)
{
    json_error_t error;
    json_t *ret = json_loads(text, JSON_DECODE_ANY, &error);

    if (!ret)
        fail_msg("%s: %s", error.text, text);
    return ret;
}

static struct json_schema *schema_of(const char *text, struct buf *why)
{
    json_t *json = parse(text);
    struct json_schema *ret = json_schema_new(json, JSON_SCHEMA_2020_12, why);

    json_decref(json);
    return ret;
}

/* `says` is NULL where the value is allowed. */
static void expect(const char *schema, const char *value, const char *says)
{
    struct buf why = {0};
    struct json_schema *s = schema_of(schema, &why);
    json_t *v = parse(value);

    if (!s)
        fail_msg("%s: %s", schema, buf_cstr(&why));
    assert_int_equal(json_schema_accepts(s, v, &why), !says);
    assert_string_equal(buf_cstr(&why), says ? says : "");
    json_decref(v);
    json_schema_free(s);
    buf_deinit(&why);
}

static void expect_refused(const char *schema, const char *says)
{
    struct buf why = {0};

    assert_null(schema_of(schema, &why));
    assert_string_equal(buf_cstr(&why), says);
    buf_deinit(&why);
}

/* ---- the specification's own tests ---- */

struct tally {
    size_t right, wrong, remote;
};

static void run_group(const json_t *group, enum json_schema_draft draft, const char *file,
                      struct tally *t)
{
    struct buf why = {0};
    struct json_schema *s = json_schema_new(json_object_get(group, "schema"), draft, &why);
    const json_t *tests = json_object_get(group, "tests");

    if (!s && (strstr(buf_cstr(&why), "cannot be resolved") || strstr(buf_cstr(&why), "$schema"))) {
        /* Files that the suite wants a server for. */
        assert_true(strcmp(file, "refRemote.json") == 0 || strcmp(file, "dynamicRef.json") == 0 ||
                    strcmp(file, "vocabulary.json") == 0);
        t->remote++;
    } else if (!s) {
        print_error("%s: %s: %s\n", file, json_string_value(json_object_get(group, "description")),
                    buf_cstr(&why));
        t->wrong++;
    }
    for (size_t i = 0; s && i < json_array_size(tests); i++) {
        const json_t *test = json_array_get(tests, i);
        bool valid = json_schema_accepts(s, json_object_get(test, "data"), NULL);

        if (valid == json_is_true(json_object_get(test, "valid"))) {
            t->right++;
            continue;
        }
        t->wrong++;
        print_error("%s: %s: %s\n", file, json_string_value(json_object_get(group, "description")),
                    json_string_value(json_object_get(test, "description")));
    }
    json_schema_free(s);
    buf_deinit(&why);
}

static void run_suite_dir(const char *name, enum json_schema_draft draft, struct tally *t)
{
    const struct dirent *e;
    char root[4096], path[8192], part[64];

    snprintf(part, sizeof(part), "jsonschema/%s", name);
    test_data_path(root, sizeof(root), part);
    DIR *dir = opendir(root);

    if (!dir) {
        fprintf(stderr, "skipped: no %s (set KITH_DATA)\n", root);
        skip();
    }
    while ((e = readdir(dir))) {
        snprintf(path, sizeof(path), "%s/%s", root, e->d_name);
        json_t *groups =
            strstr(e->d_name, ".json") ? json_load_file(path, JSON_ALLOW_NUL, NULL) : json_array();

        assert_non_null(groups);
        for (size_t i = 0; i < json_array_size(groups); i++)
            run_group(json_array_get(groups, i), draft, e->d_name, t);
        json_decref(groups);
    }
    closedir(dir);
}

static void validator_passes_the_test_suite(void **state)
{
    (void)state;
    struct tally t = {0};

    run_suite_dir("draft7", JSON_SCHEMA_DRAFT_7, &t);
    run_suite_dir("draft2020-12", JSON_SCHEMA_2020_12, &t);
    print_message("%zu right, %zu wrong; %zu groups want a server\n", t.right, t.wrong, t.remote);
    assert_int_equal(t.wrong, 0);
    assert_true(t.right > 2000 && t.remote < 40);
}

/* ---- what people read ---- */

static void error_names_the_location_and_the_rule(void **state)
{
    (void)state;
    static const char orders[] =
        "{'properties': {'items': {'items': {'type': 'object', 'required': ['price'], 'additionalProperties': false,"
        "'properties': {'price': {'minimum': 0}, 'size': {'enum': ['S', 'L']}}}}}}";
    char text[512];

    for (size_t i = 0; i < sizeof(orders); i++)
        text[i] = orders[i] == '\'' ? '"' : orders[i];
    expect(text, "{\"items\": [{\"price\": 2}]}", NULL);
    expect(text, "{\"items\": [{\"price\": 2}, {\"price\": -1}]}",
           "/items/1/price: -1 does not fit \"minimum\": 0");
    expect(text, "{\"items\": [{}]}", "/items/0: \"price\" is missing (required)");
    expect(text, "{\"items\": [{\"price\": 1, \"colour\": 1}]}",
           "/items/0/colour: nothing is allowed here");
    expect(text, "{\"items\": [{\"price\": 1, \"size\": \"XL\"}]}",
           "/items/0/size: \"XL\" does not fit \"enum\": [\"S\",\"L\"]");
    expect("{\"type\": \"integer\"}", "\"1\"", "\"1\" does not fit \"type\": \"integer\"");
    expect("{\"anyOf\": [{\"type\": \"null\"}, {\"minimum\": 3}]}", "2",
           "none of the schemas of anyOf allows it");
}

/* A keyword that exists only in the other draft is ignored. */
static void each_draft_has_its_own_keywords(void **state)
{
    (void)state;
    expect("{\"$schema\": \"http://json-schema.org/draft-07/schema#\", \"prefixItems\": [{}], "
           "\"items\": {\"type\": \"string\"}}",
           "[1]", "/0: 1 does not fit \"type\": \"string\"");
    expect("{\"prefixItems\": [{}], \"items\": {\"type\": \"string\"}}", "[1]", NULL);
    expect("{\"dependencies\": {\"a\": [\"b\"]}}", "{\"a\": 1}", NULL);
}

static void invalid_schema_is_rejected_with_the_location(void **state)
{
    (void)state;
    expect_refused("{\"properties\": {\"a\": {\"type\": \"int\"}}}",
                   "/properties/a/type: none of the schemas of anyOf allows it");
    expect_refused("{\"properties\": {\"a\": {\"pattern\": \"(\"}}}",
                   "#/properties/a: the pattern \"(\": missing closing parenthesis");
    expect_refused("{\"$ref\": \"#/x\", \"x\": {\"$ref\": 1}}",
                   "#/x/$ref: 1 does not fit \"type\": \"string\"");
    expect_refused(
        "{\"items\": {\"$ref\": \"http://example.com/other\"}}",
        "#/items: $ref \"http://example.com/other\" cannot be resolved: nothing is fetched, so it "
        "must be in the schema");
    expect_refused("{\"$schema\": \"http://json-schema.org/draft-04/schema#\"}",
                   "$schema \"http://json-schema.org/draft-04/schema#\" is not supported: use "
                   "draft 7 or 2020-12");
}

/* ---- what it may cost ---- */

static void reference_cycles_are_rejected(void **state)
{
    (void)state;
    expect_refused("{\"$ref\": \"#\"}", "#: it refers to itself endlessly for the same value");
    expect_refused("{\"$defs\": {\"a\": {\"allOf\": [{\"$ref\": \"#/$defs/b\"}]},"
                   "\"b\": {\"anyOf\": [{\"type\": \"null\"}, {\"$ref\": \"#/$defs/a\"}]}}}",
                   "#/$defs/a: it refers to itself endlessly for the same value");
    expect("{\"properties\": {\"next\": {\"$ref\": \"#\"}}, \"required\": [\"id\"]}",
           "{\"id\": 1, \"next\": {\"id\": 2, \"next\": {}}}",
           "/next/next: \"id\" is missing (required)");
}

/* The schema has 2^40 equivalent evaluation paths. */
static void exponential_evaluation_is_aborted(void **state)
{
    (void)state;
    struct buf text = {0};

    buf_str(&text, "{\"$ref\": \"#/$defs/d40\", \"$defs\": {\"d0\": {\"type\": \"integer\"}");
    for (int i = 1; i <= 40; i++)
        buf_printf(
            &text,
            ", \"d%d\": {\"allOf\": [{\"$ref\": \"#/$defs/d%d\"}, {\"$ref\": \"#/$defs/d%d\"}]}", i,
            i - 1, i - 1);
    buf_str(&text, "}}");
    expect(buf_cstr(&text), "1", "the schema takes too long on it, or goes too deep");
    buf_deinit(&text);
    /* Not even "not" makes it fit. */
    expect("{\"not\": {\"pattern\": \"^(a+)+$\"}}",
           "\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab\"",
           "a pattern takes too long on it");
}

static void a_value_that_is_too_deep_is_refused(void **state)
{
    (void)state;
    struct buf text = {0};

    for (int i = 0; i < 2000; i++)
        buf_byte(&text, '[');
    for (int i = 0; i < 2000; i++)
        buf_byte(&text, ']');
    struct json_schema *s = schema_of("{\"items\": {\"$ref\": \"#\"}}", NULL);
    json_t *value = parse(buf_cstr(&text));

    assert_false(json_schema_accepts(s, value, NULL));
    json_decref(value);
    json_schema_free(s);
    buf_deinit(&text);
}

static void many_different_items_are_quick(void **state)
{
    (void)state;
    struct json_schema *s = schema_of("{\"uniqueItems\": true}", NULL);
    json_t *value = json_array();

    for (int i = 0; i < 200000; i++)
        json_array_append_new(value, json_pack("{s:i}", "n", i));
    assert_true(json_schema_accepts(s, value, NULL));
    json_array_append_new(value, json_pack("{s:f}", "n", 7.0));
    assert_false(json_schema_accepts(s, value, NULL));
    json_decref(value);
    json_schema_free(s);
}

/* ---- calls that are nearly right ---- */

#define CALLS 10000

static const char order_schema[] =
    "{\"type\": \"object\", \"required\": [\"id\", \"customer\", \"items\"], \"additionalProperties\": false,"
    "\"properties\": {"
    "\"id\": {\"type\": \"string\", \"pattern\": \"^[A-Z]{2}-[0-9]+$\"},"
    "\"customer\": {\"type\": \"object\", \"required\": [\"name\"], \"properties\": {"
    "  \"name\": {\"type\": \"string\", \"minLength\": 1, \"maxLength\": 8},"
    "  \"mail\": {\"type\": [\"string\", \"null\"]}}},"
    "\"items\": {\"type\": \"array\", \"minItems\": 1, \"maxItems\": 9, \"uniqueItems\": true,"
    "  \"items\": {\"$ref\": \"#/$defs/item\"}},"
    "\"express\": {\"type\": \"boolean\"},"
    "\"pay\": {\"oneOf\": [{\"required\": [\"card\"]}, {\"required\": [\"account\"]}]}},"
    "\"if\": {\"required\": [\"express\"], \"properties\": {\"express\": {\"const\": true}}},"
    "\"then\": {\"required\": [\"pay\"]},"
    "\"$defs\": {\"item\": {\"type\": \"object\", \"required\": [\"sku\", \"count\"], \"properties\": {"
    "  \"sku\": {\"enum\": [\"tea\", \"cup\", \"pot\"]},"
    "  \"count\": {\"type\": \"integer\", \"minimum\": 1, \"exclusiveMaximum\": 100},"
    "  \"price\": {\"type\": \"number\", \"minimum\": 0, \"multipleOf\": 0.01},"
    "  \"row\": {\"type\": \"integer\"}}}}}";

/* What is put in a place, or taken from it, and whether it is an order still. */
static const struct {
    const char *object, *key, *value;
    bool allowed;
} changes[] = {
    {"", "id", "\"ZZ-007\"", true},
    {"", "id", "\"zz-1\"", false},
    {"", "id", "\"AB-1\\n\"", false},
    {"", "id", "7", false},
    {"", "id", NULL, false},
    {"", "colour", "1", false},
    {"", "items", "[]", false},
    {"", "items", "{}", false},
    {"", "items", NULL, false},
    {"", "customer", "null", false},
    {"", "pay", "{\"card\": 1}", true},
    {"", "pay", "{\"account\": 1}", true},
    {"", "pay", "{\"card\": 1, \"account\": 1}", false},
    {"", "pay", "{}", false},
    {"", "express", "false", true},
    {"", "express", NULL, true},
    {"", "express", "0", false},
    {"", "express", "\"true\"", false},
    {"customer", "name", "\"\\u00fc\\u00fc\\u00fc\\u00fc\\u00fc\\u00fc\\u00fc\\u00fc\"", true},
    {"customer", "name", "\"123456789\"", false},
    {"customer", "name", "\"\"", false},
    {"customer", "name", NULL, false},
    {"customer", "mail", "null", true},
    {"customer", "mail", "[]", false},
    {"customer", "age", "\"any\"", true},
    {"item", "sku", "\"cup\"", true},
    {"item", "sku", "\"Cup\"", false},
    {"item", "sku", NULL, false},
    {"item", "count", "99", true},
    {"item", "count", "5.0", true},
    {"item", "count", "5.5", false},
    {"item", "count", "0", false},
    {"item", "count", "100", false},
    {"item", "count", "\"5\"", false},
    {"item", "count", NULL, false},
    {"item", "price", "19.99", true},
    {"item", "price", "0", true},
    {"item", "price", "0.001", false},
    {"item", "price", "-0.01", false},
    {"item", "price", "true", false},
    {"item", "price", NULL, true},
};
#define CHANGES (sizeof(changes) / sizeof(*changes))

static json_t *draw_order(struct rng *rng)
{
    static const char *const goods[] = {"tea", "cup", "pot"};
    json_t *items = json_array();

    for (uint64_t i = 0, n = 1 + rng_below(rng, 9); i < n; i++)
        json_array_append_new(items,
                              json_pack("{s:s, s:i, s:i}", "sku", goods[rng_below(rng, 3)], "count",
                                        (int)(1 + rng_below(rng, 99)), "row", (int)i));
    return json_pack("{s:s, s:{s:s}, s:b, s:o, s:{s:i}}", "id", "AB-12", "customer", "name", "Ann",
                     "express", (int)rng_below(rng, 2), "items", items, "pay", "card", 1);
}

/* An item keeps its own row, so that no two become the same. */
static void change(json_t *order, size_t which, struct rng *rng)
{
    json_t *items = json_object_get(order, "items"), *at = order;

    if (strcmp(changes[which].object, "customer") == 0)
        at = json_object_get(order, "customer");
    if (strcmp(changes[which].object, "item") == 0)
        at = json_array_get(items, (size_t)rng_below(rng, json_array_size(items) + 1) %
                                       (json_array_size(items) + !json_array_size(items)));
    if (changes[which].value)
        json_object_set_new(at, changes[which].key, parse(changes[which].value));
    else
        json_object_del(at, changes[which].key);
}

static void exactly_the_invalid_values_are_rejected(void **state)
{
    (void)state;
    struct json_schema *s = schema_of(order_schema, NULL);
    size_t allowed = 0;
    struct rng rng;

    rng_seed(&rng, 21);
    assert_non_null(s);
    for (size_t i = 0; i < CALLS; i++) {
        json_t *order = draw_order(&rng);
        size_t first = rng_below(&rng, CHANGES), last = rng_below(&rng, CHANGES);
        bool right = changes[last].allowed;
        struct buf why = {0};

        /* An invalid change is applied alone, because a second change could undo it. */
        if (changes[first].allowed)
            change(order, first, &rng);
        change(order, last, &rng);
        if (json_schema_accepts(s, order, &why) != right)
            fail_msg("%zu: %s, though %s %s is %s: %s", i, right ? "refused" : "taken",
                     changes[last].key, changes[last].value ? changes[last].value : "missing",
                     right ? "allowed" : "forbidden", buf_cstr(&why));
        assert_int_equal(why.len == 0, right);
        allowed += right;
        buf_deinit(&why);
        json_decref(order);
    }
    assert_true(allowed > CALLS / 4 && allowed < CALLS * 3 / 4);
    json_schema_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(validator_passes_the_test_suite),
        cmocka_unit_test(error_names_the_location_and_the_rule),
        cmocka_unit_test(each_draft_has_its_own_keywords),
        cmocka_unit_test(invalid_schema_is_rejected_with_the_location),
        cmocka_unit_test(reference_cycles_are_rejected),
        cmocka_unit_test(exponential_evaluation_is_aborted),
        cmocka_unit_test(a_value_that_is_too_deep_is_refused),
        cmocka_unit_test(many_different_items_are_quick),
        cmocka_unit_test(exactly_the_invalid_values_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
