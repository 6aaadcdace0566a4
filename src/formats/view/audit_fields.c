#include "formats/view/audit_fields.h"

#include "core/audit/audit_line.h"
#include "formats/view/view_table.h"
#include "formats/view/view_yaml.h"
#include "lib/base/mem.h"

#define OBJECTS_SHOWN 3u

static const struct column audit_settings_items[] = {
    {.name = "on", .title = "ON", .field = "on"},
    {.name = "all", .title = "ALL", .field = "all"},
    {.name = "size_bytes", .title = "SIZE", .field = "size_bytes"},
    {.name = "age_ms", .title = "AGE", .field = "age_ms"},
    {.name = "changed", .title = "CHANGED", .field = "changed_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "changed_by"},
};
COLUMNS(audit_settings, audit_settings);

static const struct column audit_verdict_items[] = {
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "node", .title = "NODE", .wide = true, .field = "node"},
    {.name = "good", .title = "GOOD", .field = "good"},
    {.name = "first", .title = "FIRST", .field = "first"},
    {.name = "last", .title = "LAST", .field = "last"},
    {.name = "signed_to", .title = "SIGNED TO", .field = "signed_to"},
    {.name = "heads", .title = "HEADS", .field = "heads"},
    {.name = "bad_line", .field = "bad_line"},
    {.name = "why", .title = "WHY", .field = "why"},
};
COLUMNS(audit_verdict, audit_verdict);

static const struct column residency_item_items[] = {
    {.name = "cluster", .title = "TO", .field = "cluster"},
    {.name = "place", .title = "PLACE", .field = "place"},
    {.name = "object", .title = "OBJECT", .field = "object"},
    {.name = "result", .title = "RESULT", .field = "result"},
    {.name = "rule", .title = "RULE", .field = "rule"},
    {.name = "count", .title = "COUNT", .field = "count"},
    {.name = "bytes", .title = "BYTES", .field = "bytes"},
    {.name = "first", .title = "FIRST", .wide = true, .field = "first"},
    {.name = "last", .title = "LAST", .field = "last"},
};
COLUMNS(residency_item, residency_item);

/* ---- log lines: an item is a pointer to a json_t pointer ---- */

static json_t *get_json_member(const void *item, const char *name)
{
    json_t *value = json_object_get(*(json_t *const *)item, name);

    return value ? json_incref(value) : json_null();
}

/* Defines NAME_of(), which returns the JSON member NAME of a log line. */
#define MEMBER(name)                                                                               \
    static json_t *name##_of(const void *item)                                                     \
    {                                                                                              \
        return get_json_member(item, #name);                                                       \
    }
MEMBER(time)
MEMBER(host)
MEMBER(n)
MEMBER(who)
MEMBER(accessor)
MEMBER(from)
MEMBER(verb)
MEMBER(result)
MEMBER(rule)
MEMBER(trace)
MEMBER(command)

static json_t *objects_of(const void *item)
{
    const json_t *others = json_object_get(*(json_t *const *)item, "others");
    size_t n = json_array_size(others);
    json_t *list = json_pack("[o]", get_json_member(item, "object"));

    for (size_t i = 0; i < n && i + 1 < OBJECTS_SHOWN; i++)
        json_array_append(list, json_array_get(others, i));
    if (n >= OBJECTS_SHOWN)
        json_array_append_new(list, json_sprintf("+%zu", n + 1 - OBJECTS_SHOWN));
    return list;
}

static json_t *remark_of(const void *item)
{
    const json_t *line = *(json_t *const *)item;
    const char *permission = json_string_value(json_object_get(line, "right"));
    const char *result = json_string_value(json_object_get(line, "result"));
    json_int_t count = json_integer_value(json_object_get(line, "count"));
    json_int_t kept_from = json_integer_value(json_object_get(line, "kept_from"));

    if (count)
        return json_sprintf("%lld more refusals", count);
    if (kept_from)
        return json_sprintf("the log begins with line %lld", kept_from);
    if (json_object_get(line, "why"))
        return get_json_member(item, "why");
    if (permission && result && bytes_equal_str(bytes_str(result), "refused"))
        return json_sprintf("lacks the permission %s", permission);
    return get_json_member(item, "detail");
}

#define COMPUTED(heading, function, only_wide)                                                     \
    {                                                                                              \
        .title = (heading), .as = COLUMN_COMPUTED, .make = function##_of, .wide = (only_wide)      \
    }
static const struct column line_items[] = {
    COMPUTED("TIME", time, false),
    COMPUTED("HOST", host, false),
    COMPUTED("LINE", n, true),
    COMPUTED("WHO", who, false),
    COMPUTED("ACCESSOR", accessor, true),
    COMPUTED("FROM", from, false),
    COMPUTED("VERB", verb, false),
    COMPUTED("OBJECT", objects, false),
    COMPUTED("RESULT", result, false),
    COMPUTED("REMARK", remark, false),
    COMPUTED("RULE", rule, true),
    COMPUTED("TRACE", trace, true),
    COMPUTED("COMMAND", command, true),
};
/* A placeholder type for COLUMNS(). All columns are computed, so only the item size is needed. */
static const struct wire_struct line_struct = {.size = sizeof(json_t *)};
static COLUMNS(line, line);

size_t audit_lines_parse(json_t *array, struct bytes lines)
{
    size_t bad = 0;

    for (struct bytes line; audit_line_next(&lines, &line);) {
        json_t *object = json_loadb((const char *)line.data, line.len, 0, /* error= */ NULL);

        if (json_is_object(object))
            json_array_append(array, object);
        else
            bad++;
        json_decref(object);
    }
    return bad;
}

void audit_lines_print(struct buf *out, json_t *array, struct view_style style)
{
    size_t n = json_array_size(array);

    if (style.format == VIEW_YAML) {
        view_yaml_write(out, array, 0);
        return;
    }
    if (style.format == VIEW_JSON) {
        view_json_write(out, array, JSON_INDENT(2));
        buf_byte(out, '\n');
        return;
    }
    json_t **items = mem_alloc((n + 1) * sizeof(json_t *));

    for (size_t i = 0; i < n; i++)
        items[i] = json_array_get(array, i);
    view_table_print(out, &line_columns, (struct wire_list){(const uint8_t *)items, (uint32_t)n},
                     (struct view_table_style){.titles = true,
                                               .wide = style.format == VIEW_WIDE,
                                               .colours = style.colours});
    mem_free(items);
}
