/* Backward compatibility: whether a new schema accepts every value that the old one did. No example may refute a
 * proof. */
#include "lib/jsonschema/schema_change.h"

#include "lib/jsonschema/schema_example.h"
#include "test.h"

#include <string.h>

static struct json_schema *schema_of(const char *text)
{
    struct buf own = {0}, why = {0};

    for (; *text; text++)
        buf_byte(&own, *text == '\'' ? '"' : (uint8_t)*text);
    json_t *json = json_loads(buf_cstr(&own), JSON_DECODE_ANY, NULL);

    assert_non_null(json);
    struct json_schema *ret = json_schema_new(json, JSON_SCHEMA_2020_12, &why);

    assert_string_equal(buf_cstr(&why), "");
    json_decref(json);
    buf_deinit(&own);
    buf_deinit(&why);
    return ret;
}

static const struct {
    const char *old, *next;
    enum schema_change is;
} cases[] = {
    {"{'type': 'integer'}", "{'type': 'number'}", SCHEMA_COMPATIBLE},
    {"{'type': 'number'}", "{'type': 'integer'}", SCHEMA_INCOMPATIBLE},
    {"{'type': 'string'}", "{'minimum': 3}", SCHEMA_COMPATIBLE},
    {"{'minimum': 3}", "{'exclusiveMinimum': 2}", SCHEMA_COMPATIBLE},
    {"{'minimum': 3}", "{'exclusiveMinimum': 3}", SCHEMA_INCOMPATIBLE},
    {"{'type': 'string', 'maxLength': 5}", "{'type': 'string', 'maxLength': 6}", SCHEMA_COMPATIBLE},
    {"{'type': 'string', 'maxLength': 5}", "{'type': 'string', 'maxLength': 4}",
     SCHEMA_INCOMPATIBLE},
    {"{'enum': [1, 'a']}", "{'type': ['number', 'string']}", SCHEMA_COMPATIBLE},
    {"{'enum': [1, 'a']}", "{'enum': ['a', 1.0, 2]}", SCHEMA_COMPATIBLE},
    {"{'enum': [1, 'a']}", "{'enum': ['a']}", SCHEMA_INCOMPATIBLE},
    {"{'type': 'integer'}", "{'multipleOf': 0.5}", SCHEMA_COMPATIBLE},
    /* A member that may be missing is added; one that has to be there is. */
    {"{'type': 'object', 'properties': {'a': {'type': 'string'}}, 'additionalProperties': false}",
     "{'type': 'object', 'properties': {'a': {'type': 'string'}, 'b': {'type': 'string'}}, 'additionalProperties': false}",
     SCHEMA_COMPATIBLE},
    {"{'type': 'object', 'properties': {'a': {'type': 'string'}}, 'additionalProperties': false}",
     "{'type': 'object', 'properties': {'a': {'type': 'string'}, 'b': {}}, 'required': ['b']}",
     SCHEMA_INCOMPATIBLE},
    /* Where others were let in they may have been anything. */
    {"{'properties': {'a': {'type': 'string'}}}",
     "{'properties': {'a': {'type': 'string'}, 'b': {'type': 'string'}}}", SCHEMA_INCOMPATIBLE},
    {"{'properties': {'a': {}, 'b': {}}, 'additionalProperties': false}",
     "{'properties': {'a': {}}, 'additionalProperties': false}", SCHEMA_INCOMPATIBLE},
    {"{'type': 'object', 'required': ['a', 'b']}", "{'required': ['a']}", SCHEMA_COMPATIBLE},
    {"{'items': {'type': 'integer'}}", "{'items': {'type': 'number'}}", SCHEMA_COMPATIBLE},
    {"{'prefixItems': [{'const': 1}], 'items': {'type': 'integer'}}",
     "{'items': {'type': 'integer'}}", SCHEMA_COMPATIBLE},
    {"{'items': {'type': 'integer'}}",
     "{'prefixItems': [{'const': 1}], 'items': {'type': 'integer'}}", SCHEMA_INCOMPATIBLE},
    {"{'anyOf': [{'type': 'string'}, {'type': 'null'}]}", "{'type': ['string', 'null']}",
     SCHEMA_COMPATIBLE},
    {"{'type': 'string'}", "{'anyOf': [{'type': 'null'}, {'type': 'string'}]}", SCHEMA_COMPATIBLE},
    {"{'properties': {'next': {'$ref': '#'}, 'n': {'minimum': 2}}}",
     "{'properties': {'next': {'$ref': '#'}, 'n': {'minimum': 1}}}", SCHEMA_COMPATIBLE},
    {"{'$ref': '#/$defs/a', '$defs': {'a': {'type': 'string'}}}", "{'type': 'string'}",
     SCHEMA_COMPATIBLE},
    {"{'type': 'string', 'pattern': '^a'}", "{'type': 'string', 'pattern': '^a', 'title': 'new'}",
     SCHEMA_COMPATIBLE},
    {"{'type': 'string', 'pattern': '^ab'}", "{'type': 'string', 'pattern': '^a'}",
     SCHEMA_UNDECIDED},
    {"{'not': {'type': 'string'}}", "{'not': {'type': 'string'}, 'description': 'x'}",
     SCHEMA_COMPATIBLE},
    {"{'$ref': '#/$defs/a', '$defs': {'a': {'type': 'string'}}}",
     "{'$ref': '#/$defs/a', '$defs': {'a': {'type': 'integer'}}}", SCHEMA_INCOMPATIBLE},
    {"{'$ref': '#/$defs/a', '$defs': {'a': {'type': 'integer'}}}",
     "{'$ref': '#/$defs/a', '$defs': {'a': {'type': 'number'}}}", SCHEMA_COMPATIBLE},
    {"{'$ref': '#/$defs/a', '$defs': {'a': {'not': {'$ref': '#/$defs/b'}}, 'b': {'type': 'null'}}}",
     "{'$ref': '#/$defs/a', '$defs': {'a': {'not': {'$ref': '#/$defs/b'}}, 'b': {'type': 'null'}}, 'title': 'x'}",
     SCHEMA_COMPATIBLE},
    {"{}", "false", SCHEMA_INCOMPATIBLE},
    {"false", "{'type': 'string'}", SCHEMA_COMPATIBLE},
};
#define CASES (sizeof(cases) / sizeof(*cases))

static void versions_are_compared(void **state)
{
    (void)state;
    for (size_t i = 0; i < CASES; i++) {
        struct json_schema *old = schema_of(cases[i].old), *next = schema_of(cases[i].next);
        struct buf why = {0};
        enum schema_change is = schema_change(old, next, &why);

        if (is != cases[i].is)
            fail_msg("%s to %s is %d: %s", cases[i].old, cases[i].next, is, buf_cstr(&why));
        assert_int_equal(why.len == 0, is == SCHEMA_COMPATIBLE);
        json_schema_free(old);
        json_schema_free(next);
        buf_deinit(&why);
    }
}

static void an_example_shows_what_breaks(void **state)
{
    (void)state;
    struct json_schema *old = schema_of("{'type': 'boolean'}"),
                       *next = schema_of("{'const': true}");
    struct buf why = {0};

    assert_int_equal(schema_change(old, next, &why), SCHEMA_INCOMPATIBLE);
    assert_string_equal(buf_cstr(&why), "for example false: false does not fit \"const\": true");
    json_schema_free(old);
    json_schema_free(next);
    buf_deinit(&why);
}

/* Compares every pair of schemas from the cases, and checks each "compatible" verdict against many examples. */
static void compatibility_proofs_are_sound(void **state)
{
    (void)state;
    struct json_schema *all[2 * CASES];
    size_t proved = 0;
    struct rng rng;

    rng_seed(&rng, 7);
    for (size_t i = 0; i < CASES; i++) {
        all[2 * i] = schema_of(cases[i].old);
        all[2 * i + 1] = schema_of(cases[i].next);
    }
    for (size_t i = 0; i < 4 * CASES * CASES; i++) {
        const struct json_schema *old = all[i / (2 * CASES)], *next = all[i % (2 * CASES)];
        struct buf why = {0};

        if (schema_change(old, next, &why) == SCHEMA_COMPATIBLE) {
            proved++;
            for (int n = 0; n < 200; n++) {
                json_t *value = schema_example_generate(old, next, &rng);

                if (json_schema_accepts(old, value, NULL) &&
                    !json_schema_accepts(next, value, &why))
                    fail_msg("%zu to %zu: %s", i / (2 * CASES), i % (2 * CASES), buf_cstr(&why));
                json_decref(value);
            }
        }
        buf_deinit(&why);
    }
    assert_true(proved > 2 * CASES);
    for (size_t i = 0; i < 2 * CASES; i++)
        json_schema_free(all[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_are_compared),
        cmocka_unit_test(an_example_shows_what_breaks),
        cmocka_unit_test(compatibility_proofs_are_sound),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
