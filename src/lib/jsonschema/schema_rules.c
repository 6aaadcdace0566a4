/* The validation function of each keyword. The table at the end marks the keywords that belong to only one draft. */
#include "lib/base/mem.h"
#include "lib/jsonschema/json_value.h"
#include "lib/jsonschema/schema_parts.h"

#include <string.h>

#define ANY                                                                                        \
    (SCHEMA_TYPE(JSON_OBJECT) | SCHEMA_TYPE(JSON_ARRAY) | SCHEMA_TYPE(JSON_STRING) | NUMBERS |     \
     SCHEMA_TYPE(JSON_TRUE) | SCHEMA_TYPE(JSON_FALSE) | SCHEMA_TYPE(JSON_NULL))
#define NUMBERS (SCHEMA_TYPE(JSON_INTEGER) | SCHEMA_TYPE(JSON_REAL))
#define OBJECTS SCHEMA_TYPE(JSON_OBJECT)
#define ARRAYS  SCHEMA_TYPE(JSON_ARRAY)
#define STRINGS SCHEMA_TYPE(JSON_STRING)

typedef struct schema_cursor cursor;
typedef const struct schema_rule rule;

static const json_t *sibling_keyword(const cursor *at, const char *name)
{
    return json_object_get(at->node->json, name);
}

static bool require_that(cursor *at, rule *r, bool holds)
{
    return holds || schema_report_error(at, r, NULL);
}

/* Iterates over an object's members in order. `i` is the member's index in `seen`. */
#define FOREACH_MEMBER(value, key, member, i)                                                      \
    for (void *iter_ = ((i) = 0, json_object_iter((json_t *)(uintptr_t)(value)));                  \
         iter_ &&                                                                                  \
         ((key) = json_object_iter_key(iter_), (member) = json_object_iter_value(iter_), true);    \
         iter_ = json_object_iter_next((json_t *)(uintptr_t)(value), iter_), (i)++)

/* ---- any value ---- */

unsigned schema_types(const json_t *type)
{
    static const struct {
        const char *name;
        unsigned types;
    } all[] = {
        {"object", OBJECTS},
        {"array", ARRAYS},
        {"string", STRINGS},
        {"integer", SCHEMA_TYPE(JSON_INTEGER)},
        {"number", NUMBERS},
        {"boolean", SCHEMA_TYPE(JSON_TRUE) | SCHEMA_TYPE(JSON_FALSE)},
        {"null", SCHEMA_TYPE(JSON_NULL)},
    };
    unsigned ret = 0;

    for (size_t i = 0; i < json_array_size(type); i++)
        ret |= schema_types(json_array_get(type, i));
    for (size_t i = 0; json_is_string(type) && i < sizeof(all) / sizeof(*all); i++)
        ret |= strcmp(json_string_value(type), all[i].name) == 0 ? all[i].types : 0;
    return ret;
}

static bool check_type(cursor *at, rule *r)
{
    bool whole = json_is_number(at->value) && json_is_whole(at->value);

    return require_that(
        at, r, schema_types(r->value) & SCHEMA_TYPE(whole ? JSON_INTEGER : json_typeof(at->value)));
}

static bool check_enum(cursor *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (json_same(json_array_get(r->value, i), at->value))
            return true;
    }
    return schema_report_error(at, r, NULL);
}

static bool check_const(cursor *at, rule *r)
{
    return require_that(at, r, json_same(r->value, at->value));
}

/* ---- numbers and sizes ---- */

static bool check_multiple_of(cursor *at, rule *r)
{
    return require_that(at, r, json_is_multiple(at->value, r->value));
}

static bool check_maximum(cursor *at, rule *r)
{
    return require_that(at, r, json_number_order(at->value, r->value) <= 0);
}

static bool check_exclusive_maximum(cursor *at, rule *r)
{
    return require_that(at, r, json_number_order(at->value, r->value) < 0);
}

static bool check_minimum(cursor *at, rule *r)
{
    return require_that(at, r, json_number_order(at->value, r->value) >= 0);
}

static bool check_exclusive_minimum(cursor *at, rule *r)
{
    return require_that(at, r, json_number_order(at->value, r->value) > 0);
}

static size_t size_of(const json_t *value)
{
    return json_is_string(value)  ? json_code_points(value)
           : json_is_array(value) ? json_array_size(value)
                                  : json_object_size(value);
}

static bool check_max_size(cursor *at, rule *r)
{
    return require_that(at, r, (double)size_of(at->value) <= json_number_value(r->value));
}

static bool check_min_size(cursor *at, rule *r)
{
    return require_that(at, r, (double)size_of(at->value) >= json_number_value(r->value));
}

/* ---- strings ---- */

/* Returns whether the pattern matches. A search that exceeds its step limit aborts the validation. */
static bool pattern_matches(cursor *at, struct bytes pattern, struct bytes text)
{
    int found = regex_find(schema_pattern(at->run->schema, pattern), text, SCHEMA_PATTERN_STEPS);

    if (found < 0) {
        at->run->quiet = 0;
        schema_report_error(at, NULL, "a pattern takes too long on it");
        at->run->aborted = true;
    }
    return found > 0;
}

static struct bytes text_of(const json_t *string)
{
    return bytes_of(json_string_value(string), json_string_length(string));
}

static bool check_pattern(cursor *at, rule *r)
{
    return pattern_matches(at, text_of(r->value), text_of(at->value)) ||
           schema_report_error(at, r, NULL);
}

/* ---- arrays ---- */

static bool check_items_from(cursor *at, size_t from, const json_t *schema)
{
    for (size_t i = from; i < json_array_size(at->value); i++) {
        if (!schema_check_member(at, schema, json_array_get(at->value, i), NULL, i))
            return false;
    }
    return true;
}

static bool check_prefix_items(cursor *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value) && i < json_array_size(at->value); i++) {
        if (!schema_check_member(at, json_array_get(r->value, i), json_array_get(at->value, i),
                                 NULL, i))
            return false;
    }
    return true;
}

static bool check_items(cursor *at, rule *r)
{
    bool draft_7 = at->run->schema->draft == JSON_SCHEMA_DRAFT_7;

    if (json_is_array(r->value))
        return check_prefix_items(at, r);
    return check_items_from(at, draft_7 ? 0 : json_array_size(sibling_keyword(at, "prefixItems")),
                            r->value);
}

static bool check_additional_items(cursor *at, rule *r)
{
    const json_t *first = sibling_keyword(at, "items");

    return !json_is_array(first) || check_items_from(at, json_array_size(first), r->value);
}

static bool check_unique_items(cursor *at, rule *r)
{
    return !json_is_true(r->value) || require_that(at, r, json_items_are_unique(at->value));
}

static bool check_contains(cursor *at, rule *r)
{
    bool counted = at->run->schema->draft != JSON_SCHEMA_DRAFT_7;
    const json_t *least = counted ? sibling_keyword(at, "minContains") : NULL;
    const json_t *most = counted ? sibling_keyword(at, "maxContains") : NULL;
    size_t found = 0;

    at->run->quiet++;
    for (size_t i = 0; i < json_array_size(at->value); i++)
        found += schema_check_member(at, r->value, json_array_get(at->value, i), NULL, i);
    at->run->quiet -= at->run->quiet > 0;
    if ((double)found < (least ? json_number_value(least) : 1))
        return schema_report_error(at, r, NULL);
    return !most || (double)found <= json_number_value(most) ||
           schema_report_error(at, r, "more items match \"contains\" than maxContains allows");
}

static bool check_unevaluated_items(cursor *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(at->value); i++) {
        if (!at->seen[i] &&
            !schema_check_member(at, r->value, json_array_get(at->value, i), NULL, i))
            return false;
    }
    return true;
}

/* ---- objects ---- */

static bool report_missing(cursor *at, rule *r, const json_t *names)
{
    struct buf what = {0};

    for (size_t i = 0; i < json_array_size(names) && !what.len; i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (!json_object_get(at->value, name))
            buf_printf(&what, "\"%s\" is missing (%s)", name, r->keyword->name);
    }
    bool ret = what.len > 0;

    if (ret)
        schema_report_error(at, r, buf_cstr(&what));
    buf_deinit(&what);
    return ret;
}

static bool check_required(cursor *at, rule *r)
{
    return !report_missing(at, r, r->value);
}

static bool check_properties(cursor *at, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        const json_t *schema = json_object_get(r->value, key);

        if (schema && !schema_check_member(at, schema, member, key, i))
            return false;
    }
    return true;
}

/* Validates `member`, unless it is NULL, against the schemas of all patterns that match `key`. Sets *found if any
 * matches. */
static bool check_matching_patterns(cursor *at, const json_t *patterns, const char *key,
                                    const json_t *member, size_t i, bool *found)
{
    const char *text;
    json_t *schema;
    size_t j;

    FOREACH_MEMBER(patterns, text, schema, j)
    {
        if (!pattern_matches(at, bytes_str(text), bytes_str(key)))
            continue;
        *found = true;
        if (member && !schema_check_member(at, schema, member, key, i))
            return false;
    }
    return true;
}

static bool check_pattern_properties(cursor *at, rule *r)
{
    const char *key;
    json_t *member;
    bool found;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        if (!check_matching_patterns(at, r->value, key, member, i, &found))
            return false;
    }
    return true;
}

static bool check_additional_properties(cursor *at, rule *r)
{
    const json_t *known = sibling_keyword(at, "properties"),
                 *patterns = sibling_keyword(at, "patternProperties");
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        bool found = json_object_get(known, key) != NULL;

        if (!found)
            check_matching_patterns(at, patterns, key, NULL, i, &found);
        if (!found && !schema_check_member(at, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool check_unevaluated_properties(cursor *at, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        if (!at->seen[i] && !schema_check_member(at, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool check_property_names(cursor *at, rule *r)
{
    uint8_t *seen = at->seen;
    const char *key;
    json_t *member;
    bool ret = true;
    size_t i;

    at->seen = NULL; /* checking a name does not count as evaluating the member */
    FOREACH_MEMBER(at->value, key, member, i)
    {
        json_t *name = json_string(key);

        (void)member;
        ret = ret && schema_check_member(at, r->value, name, key, i);
        json_decref(name);
    }
    at->seen = seen;
    return ret;
}

/* Each dependency is a list of required names, or a schema for the whole object. */
static bool check_dependencies(cursor *at, rule *r)
{
    const char *key;
    json_t *dependency;
    size_t i;

    FOREACH_MEMBER(r->value, key, dependency, i)
    {
        if (!json_object_get(at->value, key))
            continue;
        if (json_is_array(dependency) ? report_missing(at, r, dependency)
                                      : !schema_check_value(at, dependency))
            return false;
    }
    return true;
}

/* ---- in-place applicators ---- */

static bool check_ref(cursor *at, rule *r)
{
    return schema_check_value(at, r->target);
}

/* The outermost resource in the dynamic scope that defines the anchor determines the target. */
static bool check_dynamic_ref(cursor *at, rule *r)
{
    const json_t *target = r->target;

    for (const struct schema_scope *s = r->dynamic ? at->scope : NULL; s; s = s->parent) {
        const json_t *found = schema_dynamic(at->run->schema, s->base, r->dynamic);

        target = found ? found : target;
    }
    return schema_check_value(at, target);
}

static bool check_all_of(cursor *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (!schema_check_value(at, json_array_get(r->value, i)))
            return false;
    }
    return true;
}

/* Counts the subschemas that accept the value, stopping at `enough`. */
static size_t count_accepting(cursor *at, rule *r, size_t enough)
{
    size_t ret = 0;

    at->run->quiet++;
    for (size_t i = 0; i < json_array_size(r->value) && ret < enough; i++)
        ret += schema_check_value(at, json_array_get(r->value, i));
    at->run->quiet -= at->run->quiet > 0;
    return ret;
}

static bool check_any_of(cursor *at, rule *r)
{
    return count_accepting(at, r, at->seen ? SIZE_MAX : 1) ||
           schema_report_error(at, r, "none of the schemas of anyOf allows it");
}

static bool check_one_of(cursor *at, rule *r)
{
    size_t found = count_accepting(at, r, 2);

    return found == 1 ||
           schema_report_error(at, r,
                               found ? "more than one of the schemas of oneOf allows it"
                                     : "none of the schemas of oneOf allows it");
}

static bool check_quietly(cursor *at, const json_t *schema)
{
    at->run->quiet++;
    bool ret = schema_check_value(at, schema);

    at->run->quiet -= at->run->quiet > 0;
    return ret;
}

static bool check_not(cursor *at, rule *r)
{
    cursor own = *at; /* members evaluated under `not` do not count as evaluated */
    size_t n = at->seen ? json_array_size(at->value) + json_object_size(at->value) : 0;

    own.seen = n ? mem_alloc(n) : NULL;
    bool allows = check_quietly(&own, r->value);

    mem_free(own.seen);
    return !allows || schema_report_error(at, r, "it matches the schema under \"not\"");
}

static bool check_if(cursor *at, rule *r)
{
    const json_t *next = sibling_keyword(at, check_quietly(at, r->value) ? "then" : "else");

    return !next || schema_check_value(at, next);
}

/* ---- the keyword table ---- */

#define IN_PLACE INSIDE_IN_PLACE

const struct schema_keyword schema_keywords[] = {
    {"$ref", check_ref, ANY, INSIDE_REFERENCE, ANY_DRAFT},
    {"$dynamicRef", check_dynamic_ref, ANY, INSIDE_REFERENCE, ONLY_2020},
    {"type", check_type, ANY, 0, ANY_DRAFT},
    {"enum", check_enum, ANY, 0, ANY_DRAFT},
    {"const", check_const, ANY, 0, ANY_DRAFT},
    {"multipleOf", check_multiple_of, NUMBERS, 0, ANY_DRAFT},
    {"maximum", check_maximum, NUMBERS, 0, ANY_DRAFT},
    {"exclusiveMaximum", check_exclusive_maximum, NUMBERS, 0, ANY_DRAFT},
    {"minimum", check_minimum, NUMBERS, 0, ANY_DRAFT},
    {"exclusiveMinimum", check_exclusive_minimum, NUMBERS, 0, ANY_DRAFT},
    {"maxLength", check_max_size, STRINGS, 0, ANY_DRAFT},
    {"minLength", check_min_size, STRINGS, 0, ANY_DRAFT},
    {"pattern", check_pattern, STRINGS, 0, ANY_DRAFT},
    {"maxItems", check_max_size, ARRAYS, 0, ANY_DRAFT},
    {"minItems", check_min_size, ARRAYS, 0, ANY_DRAFT},
    {"uniqueItems", check_unique_items, ARRAYS, 0, ANY_DRAFT},
    {"prefixItems", check_prefix_items, ARRAYS, INSIDE_LIST, ONLY_2020},
    {"items", check_items, ARRAYS, INSIDE_ONE, ONLY_2020},
    {"items", check_items, ARRAYS, INSIDE_ONE | INSIDE_LIST, ONLY_7},
    {"additionalItems", check_additional_items, ARRAYS, INSIDE_ONE, ONLY_7},
    {"contains", check_contains, ARRAYS, INSIDE_ONE, ANY_DRAFT},
    {"maxProperties", check_max_size, OBJECTS, 0, ANY_DRAFT},
    {"minProperties", check_min_size, OBJECTS, 0, ANY_DRAFT},
    {"required", check_required, OBJECTS, 0, ANY_DRAFT},
    {"properties", check_properties, OBJECTS, INSIDE_MAP, ANY_DRAFT},
    {"patternProperties", check_pattern_properties, OBJECTS, INSIDE_MAP | INSIDE_PATTERNS,
     ANY_DRAFT},
    {"additionalProperties", check_additional_properties, OBJECTS, INSIDE_ONE, ANY_DRAFT},
    {"propertyNames", check_property_names, OBJECTS, INSIDE_ONE, ANY_DRAFT},
    {"dependentRequired", check_dependencies, OBJECTS, 0, ONLY_2020},
    {"dependentSchemas", check_dependencies, OBJECTS, INSIDE_MAP | IN_PLACE, ONLY_2020},
    {"dependencies", check_dependencies, OBJECTS, INSIDE_MAP | IN_PLACE, ONLY_7},
    {"allOf", check_all_of, ANY, INSIDE_LIST | IN_PLACE, ANY_DRAFT},
    {"anyOf", check_any_of, ANY, INSIDE_LIST | IN_PLACE, ANY_DRAFT},
    {"oneOf", check_one_of, ANY, INSIDE_LIST | IN_PLACE, ANY_DRAFT},
    {"not", check_not, ANY, INSIDE_ONE | IN_PLACE, ANY_DRAFT},
    {"if", check_if, ANY, INSIDE_ONE | IN_PLACE, ANY_DRAFT},
    {"then", NULL, 0, INSIDE_ONE | IN_PLACE, ANY_DRAFT},
    {"else", NULL, 0, INSIDE_ONE | IN_PLACE, ANY_DRAFT},
    {"$defs", NULL, 0, INSIDE_MAP, ANY_DRAFT},
    {"definitions", NULL, 0, INSIDE_MAP, ANY_DRAFT},
    {"unevaluatedItems", check_unevaluated_items, ARRAYS, INSIDE_ONE, ONLY_2020},
    {"unevaluatedProperties", check_unevaluated_properties, OBJECTS, INSIDE_ONE, ONLY_2020},
    {0},
};
