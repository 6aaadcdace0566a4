#include "formats/spec/keys/service_schema.h"

#include "formats/spec/keys/service_keys.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

/* True for a key that is in its table only to give a better error message, whose example shows another key. */
static bool is_refused(const struct schema_key *key)
{
    return key->type == SCHEMA_UNSUPPORTED ||
           strncmp(key->example, key->name, strlen(key->name)) != 0;
}

/* ---- JSON Schema ---- */

/* Kith reads every YAML scalar as text, so `port: "80"` and `user: 1000` are both valid. */
static json_t *describe_scalar(void)
{
    return json_pack("{s:[s,s,s]}", "type", "string", "number", "boolean");
}

static json_t *describe_number(const struct schema_key *key)
{
    json_t *ret = json_pack("{s:[s,s], s:s, s:I}", "type", "integer", "string", "pattern", "^[0-9]",
                            "minimum", (json_int_t)key->min);

    if (key->max && key->max <= INT64_MAX)
        json_object_set_new(ret, "maximum", json_integer((json_int_t)key->max));
    return ret;
}

static json_t *describe_choice(const struct schema_key *key)
{
    json_t *names = json_array();

    for (const struct schema_choice *c = key->choices; c->name; c++) {
        if (!c->unsupported)
            json_array_append_new(names, json_string(c->name));
    }
    return json_pack("{s:o}", "enum", names);
}

static json_t *describe_map(const struct schema *schema, bool required);

/* The keywords for objects and arrays ignore other values, so the short forms of a key pass. */
static json_t *describe_custom(const struct schema_key *key)
{
    if (!key->sub)
        return json_object();
    json_t *map = describe_map(key->sub, /* required= */ false);

    if (key->named)
        return json_pack("{s:o}", "additionalProperties", map);
    json_object_set_new(map, "items", json_deep_copy(map));
    return map;
}

static json_t *describe_value(const struct schema_key *key)
{
    switch (key->type) {
    case SCHEMA_BOOL:
        return json_pack("{s:[b,b,s,s,s,s,s,s]}", "enum", true, false, "true", "false", "yes", "no",
                         "on", "off");
    case SCHEMA_U32:
    case SCHEMA_U64:
        return describe_number(key);
    case SCHEMA_CHOICE:
        return describe_choice(key);
    case SCHEMA_TEXTS:
    case SCHEMA_NAMES:
    case SCHEMA_DURATIONS_MS:
        return json_pack("{s:[s,s,s], s:o}", "type", "array", "string", "number", "items",
                         describe_scalar());
    case SCHEMA_PAIRS:
        return json_pack("{s:s}", "type", "object");
    case SCHEMA_MAP: {
        json_t *map = describe_map(key->sub, /* required= */ true);

        json_object_set_new(map, "type", json_string("object"));
        return map;
    }
    case SCHEMA_CUSTOM:
        return describe_custom(key);
    default:
        return describe_scalar();
    }
}

static json_t *describe_map(const struct schema *schema, bool required)
{
    json_t *properties = json_object(), *names = json_array();

    for (const struct schema_key *key = schema->keys; key < schema->keys + schema->count; key++) {
        if (is_refused(key))
            continue;
        json_t *value = describe_value(key);

        json_object_set_new(value, "description", json_sprintf("Example: %s", key->example));
        json_object_set_new(properties, key->name, value);
        if (required && key->required)
            json_array_append_new(names, json_string(key->name));
    }
    return json_pack("{s:o, s:b, s:o}", "properties", properties, "additionalProperties", false,
                     "required", names);
}

static int append_json_chunk(const char *text, size_t len, void *out)
{
    buf_append(out, text, len);
    return 0;
}

void service_schema_json(struct buf *out, bool compose)
{
    json_t *service = describe_map(&service_schema, /* required= */ !compose);
    json_t *root = json_pack("{s:s, s:s}", "$schema", "http://json-schema.org/draft-07/schema#",
                             "title", compose ? "x-kith in a Compose file" : "Kith service file");

    json_object_set_new(service, "type", json_string("object"));
    if (compose)
        service = json_pack("{s:{s:{s:{s:{s:o}}}}}", "properties", "services",
                            "additionalProperties", "properties", "x-kith", service);
    json_object_update(root, service);
    json_dump_callback(root, append_json_chunk, out, JSON_INDENT(2));
    buf_byte(out, '\n');
    json_decref(service);
    json_decref(root);
}

/* ---- the reference ---- */

static const char *const type_names[SCHEMA_UNSUPPORTED + 1] = {[SCHEMA_TEXT] = "string",
                                                               [SCHEMA_NAME] = "name",
                                                               [SCHEMA_BOOL] = "boolean",
                                                               [SCHEMA_U32] = "integer",
                                                               [SCHEMA_U64] = "integer",
                                                               [SCHEMA_DURATION_MS] = "duration",
                                                               [SCHEMA_DURATION_US] = "duration",
                                                               [SCHEMA_SIZE] = "size",
                                                               [SCHEMA_MILLIS] = "number",
                                                               [SCHEMA_CHOICE] = "one of",
                                                               [SCHEMA_TEXTS] = "list of strings",
                                                               [SCHEMA_NAMES] = "list of names",
                                                               [SCHEMA_DURATIONS_MS] =
                                                                   "list of durations",
                                                               [SCHEMA_PAIRS] = "map of strings",
                                                               [SCHEMA_MAP] = "map",
                                                               [SCHEMA_CUSTOM] = "see the example"};

static void print_row(struct buf *out, const char *path, const struct schema_key *key)
{
    buf_printf(out, "| `%s` | %s", path, type_names[key->type]);
    for (const struct schema_choice *c = key->type == SCHEMA_CHOICE ? key->choices : NULL;
         c && c->name; c++) {
        if (!c->unsupported)
            buf_printf(out, " `%s`", c->name);
    }
    if ((key->type == SCHEMA_U32 || key->type == SCHEMA_U64) && key->max)
        buf_printf(out, ", %" PRIu64 " to %" PRIu64, key->min, key->max);
    buf_printf(out, "%s | `", key->required ? ", required" : "");
    for (const char *c = key->example; *c; c++)
        buf_printf(out, "%s%c", *c == '|' ? "\\" : "", *c);
    buf_str(out, "` |\n");
}

static void print_rows(struct buf *out, const char *prefix, const struct schema *schema)
{
    for (const struct schema_key *key = schema->keys; key < schema->keys + schema->count; key++) {
        struct buf path = {0};

        if (is_refused(key))
            continue;
        buf_printf(&path, "%s%s", prefix, key->name);
        print_row(out, buf_cstr(&path), key);
        buf_str(&path, key->named ? ".NAME." : ".");
        if (key->sub)
            print_rows(out, buf_cstr(&path), key->sub);
        buf_deinit(&path);
    }
}

void service_schema_markdown(struct buf *out)
{
    buf_str(
        out,
        "# Service keys\n\n"
        "Every key of a service file and of `x-kith`, generated by `kith schema markdown`.\n"
        "[The service file](service-file.md) explains what they do.\n\n"
        "For completion and validation in an editor that uses yaml-language-server, start a file with this line:\n\n"
        "    # yaml-language-server: $schema=/usr/share/kith/service.schema.json\n\n"
        "For a Compose file, use /usr/share/kith/x-kith.schema.json. `kith schema` prints either.\n\n"
        "| key | value | example |\n| --- | --- | --- |\n");
    print_rows(out, "", &service_schema);
}
