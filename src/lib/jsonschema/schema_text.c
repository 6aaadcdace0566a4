#include "lib/jsonschema/schema_text.h"

#include "lib/jsonschema/json_schema.h"

struct json_schema *schema_text_parse(struct bytes text, struct buf *why)
{
    json_error_t error;
    json_t *json = json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY, &error);
    struct json_schema *s = json ? json_schema_new(json, JSON_SCHEMA_2020_12, why) : NULL;

    if (!json)
        buf_printf(why, "%s", error.text);
    json_decref(json);
    return s;
}

bool schema_text_ok(struct bytes text, struct buf *why)
{
    struct json_schema *s = schema_text_parse(text, why);

    json_schema_free(s);
    return s != NULL;
}
