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

static const json_t *sibling_keyword(const cursor *cur, const char *name)
{
    return json_object_get(cur->node->json, name);
}

static bool require_that(cursor *cur, rule *r, bool holds)
{
    return holds || schema_report_error(cur, r, NULL);
}

/* Iterates over an object's members in order. `i` is the member's index in `seen`. */
#define FOREACH_MEMBER(value, key, member, i)                                                      \
    for (void *iter_ = ((i) = 0, json_object_iter((json_t *)(uintptr_t)(value)));                  \
         iter_ &&                                                                                  \
         ((key) = json_object_iter_key(iter_), (member) = json_object_iter_value(iter_), true);    \
         iter_ = json_object_iter_next((json_t *)(uintptr_t)(value), iter_), (i)++)

/* ---- any value ---- */

unsigned schema_type_mask(const json_t *type)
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
        ret |= schema_type_mask(json_array_get(type, i));
    for (size_t i = 0; json_is_string(type) && i < sizeof(all) / sizeof(*all); i++)
        ret |= strcmp(json_string_value(type), all[i].name) == 0 ? all[i].types : 0;
    return ret;
}

static bool check_type(cursor *cur, rule *r)
{
    bool integral = json_is_number(cur->value) && json_is_integral(cur->value);

    return require_that(cur, r,
                        schema_type_mask(r->value) &
                            SCHEMA_TYPE(integral ? JSON_INTEGER : json_typeof(cur->value)));
}

static bool check_enum(cursor *cur, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (json_is_equivalent(json_array_get(r->value, i), cur->value))
            return true;
    }
    return schema_report_error(cur, r, NULL);
}

static bool check_const(cursor *cur, rule *r)
{
    return require_that(cur, r, json_is_equivalent(r->value, cur->value));
}

/* ---- numbers and sizes ---- */

static bool check_multiple_of(cursor *cur, rule *r)
{
    return require_that(cur, r, json_is_multiple(cur->value, r->value));
}

static bool check_maximum(cursor *cur, rule *r)
{
    return require_that(cur, r, json_compare_numbers(cur->value, r->value) <= 0);
}

static bool check_exclusive_maximum(cursor *cur, rule *r)
{
    return require_that(cur, r, json_compare_numbers(cur->value, r->value) < 0);
}

static bool check_minimum(cursor *cur, rule *r)
{
    return require_that(cur, r, json_compare_numbers(cur->value, r->value) >= 0);
}

static bool check_exclusive_minimum(cursor *cur, rule *r)
{
    return require_that(cur, r, json_compare_numbers(cur->value, r->value) > 0);
}

static size_t size_of(const json_t *value)
{
    return json_is_string(value)  ? json_count_code_points(value)
           : json_is_array(value) ? json_array_size(value)
                                  : json_object_size(value);
}

static bool check_max_size(cursor *cur, rule *r)
{
    return require_that(cur, r, (double)size_of(cur->value) <= json_number_value(r->value));
}

static bool check_min_size(cursor *cur, rule *r)
{
    return require_that(cur, r, (double)size_of(cur->value) >= json_number_value(r->value));
}

/* ---- strings ---- */

/* Returns whether the pattern matches. A search that exceeds its step limit aborts the validation. */
static bool pattern_matches(cursor *cur, struct bytes pattern, struct bytes text)
{
    int found =
        regex_find(schema_find_pattern(cur->run->schema, pattern), text, SCHEMA_PATTERN_STEPS);

    if (found < 0) {
        cur->run->quiet = 0;
        schema_report_error(cur, NULL, "a pattern takes too long on it");
        cur->run->aborted = true;
    }
    return found > 0;
}

static struct bytes text_of(const json_t *string)
{
    return bytes_of(json_string_value(string), json_string_length(string));
}

static bool check_pattern(cursor *cur, rule *r)
{
    return pattern_matches(cur, text_of(r->value), text_of(cur->value)) ||
           schema_report_error(cur, r, NULL);
}

/* ---- arrays ---- */

static bool check_items_from(cursor *cur, size_t from, const json_t *schema)
{
    for (size_t i = from; i < json_array_size(cur->value); i++) {
        if (!schema_check_member(cur, schema, json_array_get(cur->value, i), NULL, i))
            return false;
    }
    return true;
}

static bool check_prefix_items(cursor *cur, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value) && i < json_array_size(cur->value); i++) {
        if (!schema_check_member(cur, json_array_get(r->value, i), json_array_get(cur->value, i),
                                 NULL, i))
            return false;
    }
    return true;
}

static bool check_items(cursor *cur, rule *r)
{
    bool draft_7 = cur->run->schema->draft == JSON_SCHEMA_DRAFT_7;

    if (json_is_array(r->value))
        return check_prefix_items(cur, r);
    return check_items_from(cur, draft_7 ? 0 : json_array_size(sibling_keyword(cur, "prefixItems")),
                            r->value);
}

static bool check_additional_items(cursor *cur, rule *r)
{
    const json_t *first = sibling_keyword(cur, "items");

    return !json_is_array(first) || check_items_from(cur, json_array_size(first), r->value);
}

static bool check_unique_items(cursor *cur, rule *r)
{
    return !json_is_true(r->value) || require_that(cur, r, json_items_are_unique(cur->value));
}

static bool check_contains(cursor *cur, rule *r)
{
    bool counted = cur->run->schema->draft != JSON_SCHEMA_DRAFT_7;
    const json_t *min = counted ? sibling_keyword(cur, "minContains") : NULL;
    const json_t *max = counted ? sibling_keyword(cur, "maxContains") : NULL;
    size_t found = 0;

    cur->run->quiet++;
    for (size_t i = 0; i < json_array_size(cur->value); i++)
        found += schema_check_member(cur, r->value, json_array_get(cur->value, i), NULL, i);
    cur->run->quiet -= cur->run->quiet > 0;
    if ((double)found < (min ? json_number_value(min) : 1))
        return schema_report_error(cur, r, NULL);
    return !max || (double)found <= json_number_value(max) ||
           schema_report_error(cur, r, "more items match \"contains\" than maxContains allows");
}

static bool check_unevaluated_items(cursor *cur, rule *r)
{
    for (size_t i = 0; i < json_array_size(cur->value); i++) {
        if (!cur->seen[i] &&
            !schema_check_member(cur, r->value, json_array_get(cur->value, i), NULL, i))
            return false;
    }
    return true;
}

/* ---- objects ---- */

static bool report_missing(cursor *cur, rule *r, const json_t *names)
{
    struct buf what = {0};

    for (size_t i = 0; i < json_array_size(names) && !what.len; i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (!json_object_get(cur->value, name))
            buf_printf(&what, "\"%s\" is missing (%s)", name, r->keyword->name);
    }
    bool ret = what.len > 0;

    if (ret)
        schema_report_error(cur, r, buf_cstr(&what));
    buf_deinit(&what);
    return ret;
}

static bool check_required(cursor *cur, rule *r)
{
    return !report_missing(cur, r, r->value);
}

static bool check_properties(cursor *cur, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(cur->value, key, member, i)
    {
        const json_t *schema = json_object_get(r->value, key);

        if (schema && !schema_check_member(cur, schema, member, key, i))
            return false;
    }
    return true;
}

/* Validates `member`, unless it is NULL, against the schemas of all patterns that match `key`. Sets *found if any
 * matches. */
static bool check_matching_patterns(cursor *cur, const json_t *patterns, const char *key,
                                    const json_t *member, size_t i, bool *found)
{
    const char *text;
    json_t *schema;

    json_object_foreach((json_t *)(uintptr_t)patterns, text, schema)
    {
        if (!pattern_matches(cur, bytes_str(text), bytes_str(key)))
            continue;
        *found = true;
        if (member && !schema_check_member(cur, schema, member, key, i))
            return false;
    }
    return true;
}

static bool check_pattern_properties(cursor *cur, rule *r)
{
    const char *key;
    json_t *member;
    bool found;
    size_t i;

    FOREACH_MEMBER(cur->value, key, member, i)
    {
        if (!check_matching_patterns(cur, r->value, key, member, i, &found))
            return false;
    }
    return true;
}

static bool check_additional_properties(cursor *cur, rule *r)
{
    const json_t *known = sibling_keyword(cur, "properties"),
                 *patterns = sibling_keyword(cur, "patternProperties");
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(cur->value, key, member, i)
    {
        bool found = json_object_get(known, key) != NULL;

        if (!found)
            check_matching_patterns(cur, patterns, key, NULL, i, &found);
        if (!found && !schema_check_member(cur, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool check_unevaluated_properties(cursor *cur, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(cur->value, key, member, i)
    {
        if (!cur->seen[i] && !schema_check_member(cur, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool check_property_names(cursor *cur, rule *r)
{
    uint8_t *seen = cur->seen;
    const char *key;
    json_t *member;
    bool ret = true;
    size_t i;

    cur->seen = NULL; /* checking a name does not count as evaluating the member */
    FOREACH_MEMBER(cur->value, key, member, i)
    {
        json_t *name = json_string(key);

        (void)member;
        ret = ret && schema_check_member(cur, r->value, name, key, i);
        json_decref(name);
    }
    cur->seen = seen;
    return ret;
}

/* Each dependency is a list of required names, or a schema for the whole object. */
static bool check_dependencies(cursor *cur, rule *r)
{
    const char *key;
    json_t *dependency;

    json_object_foreach((json_t *)(uintptr_t)r->value, key, dependency)
    {
        if (!json_object_get(cur->value, key))
            continue;
        if (json_is_array(dependency) ? report_missing(cur, r, dependency)
                                      : !schema_check_value(cur, dependency))
            return false;
    }
    return true;
}

/* ---- in-place applicators ---- */

static bool check_ref(cursor *cur, rule *r)
{
    return schema_check_value(cur, r->target);
}

/* The outermost resource in the dynamic scope that defines the anchor determines the target. */
static bool check_dynamic_ref(cursor *cur, rule *r)
{
    const json_t *target = r->target;

    for (const struct schema_scope *s = r->dynamic ? cur->scope : NULL; s; s = s->parent) {
        const json_t *found = schema_find_dynamic(cur->run->schema, s->base, r->dynamic);

        target = found ? found : target;
    }
    return schema_check_value(cur, target);
}

static bool check_all_of(cursor *cur, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (!schema_check_value(cur, json_array_get(r->value, i)))
            return false;
    }
    return true;
}

/* Counts the subschemas that accept the value, stopping at `enough`. */
static size_t count_accepting(cursor *cur, rule *r, size_t enough)
{
    size_t ret = 0;

    cur->run->quiet++;
    for (size_t i = 0; i < json_array_size(r->value) && ret < enough; i++)
        ret += schema_check_value(cur, json_array_get(r->value, i));
    cur->run->quiet -= cur->run->quiet > 0;
    return ret;
}

static bool check_any_of(cursor *cur, rule *r)
{
    return count_accepting(cur, r, cur->seen ? SIZE_MAX : 1) ||
           schema_report_error(cur, r, "none of the schemas of anyOf allows it");
}

static bool check_one_of(cursor *cur, rule *r)
{
    size_t found = count_accepting(cur, r, 2);

    return found == 1 ||
           schema_report_error(cur, r,
                               found ? "more than one of the schemas of oneOf allows it"
                                     : "none of the schemas of oneOf allows it");
}

static bool check_quietly(cursor *cur, const json_t *schema)
{
    cur->run->quiet++;
    bool ret = schema_check_value(cur, schema);

    cur->run->quiet -= cur->run->quiet > 0;
    return ret;
}

static bool check_not(cursor *cur, rule *r)
{
    cursor inner = *cur; /* members evaluated under `not` do not count as evaluated */
    size_t n = cur->seen ? json_array_size(cur->value) + json_object_size(cur->value) : 0;

    inner.seen = n ? mem_alloc(n) : NULL;
    bool allows = check_quietly(&inner, r->value);

    mem_free(inner.seen);
    return !allows || schema_report_error(cur, r, "it matches the schema under \"not\"");
}

static bool check_if(cursor *cur, rule *r)
{
    const json_t *next = sibling_keyword(cur, check_quietly(cur, r->value) ? "then" : "else");

    return !next || schema_check_value(cur, next);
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
