/* An arbitrary JSON Schema and a value, separated by a NUL. If the value is also a schema, it is treated as the next
 * version: no example may refute a verdict of "compatible". */
#include "lib/jsonschema/schema_change.h"
#include "lib/jsonschema/schema_example.h"

#include <assert.h>
#include <string.h>

#define EXAMPLES 30

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void compare(const struct json_schema *old, const struct json_schema *next)
{
    struct buf why = {0};
    struct rng rng;
    bool takes = schema_change(old, next, &why) == SCHEMA_COMPATIBLE;

    assert(takes == (why.len == 0));
    rng_seed(&rng, 1);
    for (int i = 0; takes && i < EXAMPLES; i++) {
        json_t *value = schema_example_generate(old, next, &rng);

        buf_reset(&why);
        assert(!json_schema_accepts(old, value, NULL) || json_schema_accepts(next, value, &why) ||
               strstr(buf_cstr(&why), "takes too long"));
        json_decref(value);
    }
    buf_deinit(&why);
}

static void look(const json_t *schema, const json_t *value, enum json_schema_draft draft)
{
    struct buf why = {0};
    struct json_schema *s = json_schema_new(schema, draft, &why);

    assert((s == NULL) == (why.len > 0));
    if (s)
        assert(json_schema_accepts(s, value, &why) == (why.len == 0));
    struct json_schema *next = s ? json_schema_new(value, draft, &why) : NULL;

    if (next)
        compare(s, next);
    json_schema_free(next);
    json_schema_free(s);
    buf_deinit(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = memchr(data, 0, size);
    size_t len = end ? (size_t)(end - data) : size;
    json_t *schema = json_loadb((const char *)data, len, JSON_DECODE_ANY, NULL);
    json_t *value = end ? json_loadb((const char *)end + 1, size - len - 1,
                                     JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
                        : json_null();

    if (schema && value) {
        look(schema, value, JSON_SCHEMA_2020_12);
        look(schema, value, JSON_SCHEMA_DRAFT_7);
    }
    json_decref(value);
    json_decref(schema);
    return 0;
}
