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
#define LISTS   SCHEMA_TYPE(JSON_ARRAY)
#define STRINGS SCHEMA_TYPE(JSON_STRING)

typedef struct schema_look look;
typedef const struct schema_rule rule;

static const json_t *beside(const look *at, const char *name)
{
    return json_object_get(at->node->json, name);
}

static bool fits(look *at, rule *r, bool does)
{
    return does || schema_fault(at, r, NULL);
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
        {"array", LISTS},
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

static bool type(look *at, rule *r)
{
    bool whole = json_is_number(at->value) && json_is_whole(at->value);

    return fits(
        at, r, schema_types(r->value) & SCHEMA_TYPE(whole ? JSON_INTEGER : json_typeof(at->value)));
}

static bool enumeration(look *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (json_same(json_array_get(r->value, i), at->value))
            return true;
    }
    return schema_fault(at, r, NULL);
}

static bool constant(look *at, rule *r)
{
    return fits(at, r, json_same(r->value, at->value));
}

/* ---- numbers and sizes ---- */

static bool multiple_of(look *at, rule *r)
{
    return fits(at, r, json_is_multiple(at->value, r->value));
}

static bool maximum(look *at, rule *r)
{
    return fits(at, r, json_number_order(at->value, r->value) <= 0);
}

static bool exclusive_maximum(look *at, rule *r)
{
    return fits(at, r, json_number_order(at->value, r->value) < 0);
}

static bool minimum(look *at, rule *r)
{
    return fits(at, r, json_number_order(at->value, r->value) >= 0);
}

static bool exclusive_minimum(look *at, rule *r)
{
    return fits(at, r, json_number_order(at->value, r->value) > 0);
}

static size_t size_of(const json_t *value)
{
    return json_is_string(value)  ? json_letters(value)
           : json_is_array(value) ? json_array_size(value)
                                  : json_object_size(value);
}

static bool at_most(look *at, rule *r)
{
    return fits(at, r, (double)size_of(at->value) <= json_number_value(r->value));
}

static bool at_least(look *at, rule *r)
{
    return fits(at, r, (double)size_of(at->value) >= json_number_value(r->value));
}

/* ---- strings ---- */

/* Returns whether the pattern matches. A search that exceeds its step limit aborts the validation. */
static bool finds(look *at, struct bytes pattern, struct bytes text)
{
    int found = regex_find(schema_pattern(at->run->schema, pattern), text, SCHEMA_PATTERN_STEPS);

    if (found < 0) {
        at->run->quiet = 0;
        schema_fault(at, NULL, "a pattern takes too long on it");
        at->run->over = true;
    }
    return found > 0;
}

static struct bytes text_of(const json_t *string)
{
    return bytes_of(json_string_value(string), json_string_length(string));
}

static bool pattern(look *at, rule *r)
{
    return finds(at, text_of(r->value), text_of(at->value)) || schema_fault(at, r, NULL);
}

/* ---- arrays ---- */

static bool each_from(look *at, size_t from, const json_t *schema)
{
    for (size_t i = from; i < json_array_size(at->value); i++) {
        if (!schema_below(at, schema, json_array_get(at->value, i), NULL, i))
            return false;
    }
    return true;
}

static bool first_items(look *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value) && i < json_array_size(at->value); i++) {
        if (!schema_below(at, json_array_get(r->value, i), json_array_get(at->value, i), NULL, i))
            return false;
    }
    return true;
}

static bool items(look *at, rule *r)
{
    bool seven = at->run->schema->draft == JSON_SCHEMA_DRAFT_7;

    if (json_is_array(r->value))
        return first_items(at, r);
    return each_from(at, seven ? 0 : json_array_size(beside(at, "prefixItems")), r->value);
}

static bool additional_items(look *at, rule *r)
{
    const json_t *first = beside(at, "items");

    return !json_is_array(first) || each_from(at, json_array_size(first), r->value);
}

static bool unique_items(look *at, rule *r)
{
    return !json_is_true(r->value) || fits(at, r, json_all_differ(at->value));
}

static bool contains(look *at, rule *r)
{
    bool counted = at->run->schema->draft != JSON_SCHEMA_DRAFT_7;
    const json_t *least = counted ? beside(at, "minContains") : NULL;
    const json_t *most = counted ? beside(at, "maxContains") : NULL;
    size_t found = 0;

    at->run->quiet++;
    for (size_t i = 0; i < json_array_size(at->value); i++)
        found += schema_below(at, r->value, json_array_get(at->value, i), NULL, i);
    at->run->quiet -= at->run->quiet > 0;
    if ((double)found < (least ? json_number_value(least) : 1))
        return schema_fault(at, r, NULL);
    return !most || (double)found <= json_number_value(most) ||
           schema_fault(at, r, "more items match \"contains\" than maxContains allows");
}

static bool unevaluated_items(look *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(at->value); i++) {
        if (!at->seen[i] && !schema_below(at, r->value, json_array_get(at->value, i), NULL, i))
            return false;
    }
    return true;
}

/* ---- objects ---- */

static bool misses(look *at, rule *r, const json_t *names)
{
    struct buf what = {0};

    for (size_t i = 0; i < json_array_size(names) && !what.len; i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (!json_object_get(at->value, name))
            buf_printf(&what, "\"%s\" is missing (%s)", name, r->keyword->name);
    }
    bool ret = what.len > 0;

    if (ret)
        schema_fault(at, r, buf_cstr(&what));
    buf_deinit(&what);
    return ret;
}

static bool required(look *at, rule *r)
{
    return !misses(at, r, r->value);
}

static bool properties(look *at, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        const json_t *schema = json_object_get(r->value, key);

        if (schema && !schema_below(at, schema, member, key, i))
            return false;
    }
    return true;
}

/* Validates `member`, unless it is NULL, against the schemas of all patterns that match `key`. Sets *found if any
 * matches. */
static bool by_patterns(look *at, const json_t *patterns, const char *key, const json_t *member,
                        size_t i, bool *found)
{
    const char *text;
    json_t *schema;
    size_t j;

    FOREACH_MEMBER(patterns, text, schema, j)
    {
        if (!finds(at, bytes_str(text), bytes_str(key)))
            continue;
        *found = true;
        if (member && !schema_below(at, schema, member, key, i))
            return false;
    }
    return true;
}

static bool pattern_properties(look *at, rule *r)
{
    const char *key;
    json_t *member;
    bool found;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        if (!by_patterns(at, r->value, key, member, i, &found))
            return false;
    }
    return true;
}

static bool additional_properties(look *at, rule *r)
{
    const json_t *known = beside(at, "properties"), *patterns = beside(at, "patternProperties");
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        bool found = json_object_get(known, key) != NULL;

        if (!found)
            by_patterns(at, patterns, key, NULL, i, &found);
        if (!found && !schema_below(at, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool unevaluated_properties(look *at, rule *r)
{
    const char *key;
    json_t *member;
    size_t i;

    FOREACH_MEMBER(at->value, key, member, i)
    {
        if (!at->seen[i] && !schema_below(at, r->value, member, key, i))
            return false;
    }
    return true;
}

static bool property_names(look *at, rule *r)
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
        ret = ret && schema_below(at, r->value, name, key, i);
        json_decref(name);
    }
    at->seen = seen;
    return ret;
}

/* Each dependency is a list of required names, or a schema for the whole object. */
static bool dependencies(look *at, rule *r)
{
    const char *key;
    json_t *says;
    size_t i;

    FOREACH_MEMBER(r->value, key, says, i)
    {
        if (!json_object_get(at->value, key))
            continue;
        if (json_is_array(says) ? misses(at, r, says) : !schema_here(at, says))
            return false;
    }
    return true;
}

/* ---- in-place applicators ---- */

static bool reference(look *at, rule *r)
{
    return schema_here(at, r->target);
}

/* The outermost resource in the dynamic scope that defines the anchor determines the target. */
static bool dynamic_reference(look *at, rule *r)
{
    const json_t *target = r->target;

    for (const struct schema_scope *s = r->dynamic ? at->scope : NULL; s; s = s->up) {
        const json_t *found = schema_dynamic(at->run->schema, s->base, r->dynamic);

        target = found ? found : target;
    }
    return schema_here(at, target);
}

static bool all_of(look *at, rule *r)
{
    for (size_t i = 0; i < json_array_size(r->value); i++) {
        if (!schema_here(at, json_array_get(r->value, i)))
            return false;
    }
    return true;
}

/* Counts the subschemas that accept the value, stopping at `enough`. */
static size_t count(look *at, rule *r, size_t enough)
{
    size_t ret = 0;

    at->run->quiet++;
    for (size_t i = 0; i < json_array_size(r->value) && ret < enough; i++)
        ret += schema_here(at, json_array_get(r->value, i));
    at->run->quiet -= at->run->quiet > 0;
    return ret;
}

static bool any_of(look *at, rule *r)
{
    return count(at, r, at->seen ? SIZE_MAX : 1) ||
           schema_fault(at, r, "none of the schemas of anyOf allows it");
}

static bool one_of(look *at, rule *r)
{
    size_t found = count(at, r, 2);

    return found == 1 || schema_fault(at, r,
                                      found ? "more than one of the schemas of oneOf allows it"
                                            : "none of the schemas of oneOf allows it");
}

static bool quietly(look *at, const json_t *schema)
{
    at->run->quiet++;
    bool ret = schema_here(at, schema);

    at->run->quiet -= at->run->quiet > 0;
    return ret;
}

static bool negation(look *at, rule *r)
{
    look own = *at; /* members evaluated under `not` do not count as evaluated */
    size_t n = at->seen ? json_array_size(at->value) + json_object_size(at->value) : 0;

    own.seen = n ? mem_alloc(n) : NULL;
    bool allows = quietly(&own, r->value);

    mem_free(own.seen);
    return !allows || schema_fault(at, r, "it matches the schema under \"not\"");
}

static bool condition(look *at, rule *r)
{
    const json_t *next = beside(at, quietly(at, r->value) ? "then" : "else");

    return !next || schema_here(at, next);
}

/* ---- the keyword table ---- */

#define HERE INSIDE_HERE

const struct schema_keyword schema_keywords[] = {
    {"$ref", reference, ANY, INSIDE_REFERENCE, ANY_DRAFT},
    {"$dynamicRef", dynamic_reference, ANY, INSIDE_REFERENCE, ONLY_2020},
    {"type", type, ANY, 0, ANY_DRAFT},
    {"enum", enumeration, ANY, 0, ANY_DRAFT},
    {"const", constant, ANY, 0, ANY_DRAFT},
    {"multipleOf", multiple_of, NUMBERS, 0, ANY_DRAFT},
    {"maximum", maximum, NUMBERS, 0, ANY_DRAFT},
    {"exclusiveMaximum", exclusive_maximum, NUMBERS, 0, ANY_DRAFT},
    {"minimum", minimum, NUMBERS, 0, ANY_DRAFT},
    {"exclusiveMinimum", exclusive_minimum, NUMBERS, 0, ANY_DRAFT},
    {"maxLength", at_most, STRINGS, 0, ANY_DRAFT},
    {"minLength", at_least, STRINGS, 0, ANY_DRAFT},
    {"pattern", pattern, STRINGS, 0, ANY_DRAFT},
    {"maxItems", at_most, LISTS, 0, ANY_DRAFT},
    {"minItems", at_least, LISTS, 0, ANY_DRAFT},
    {"uniqueItems", unique_items, LISTS, 0, ANY_DRAFT},
    {"prefixItems", first_items, LISTS, INSIDE_LIST, ONLY_2020},
    {"items", items, LISTS, INSIDE_ONE, ONLY_2020},
    {"items", items, LISTS, INSIDE_ONE | INSIDE_LIST, ONLY_7},
    {"additionalItems", additional_items, LISTS, INSIDE_ONE, ONLY_7},
    {"contains", contains, LISTS, INSIDE_ONE, ANY_DRAFT},
    {"maxProperties", at_most, OBJECTS, 0, ANY_DRAFT},
    {"minProperties", at_least, OBJECTS, 0, ANY_DRAFT},
    {"required", required, OBJECTS, 0, ANY_DRAFT},
    {"properties", properties, OBJECTS, INSIDE_MAP, ANY_DRAFT},
    {"patternProperties", pattern_properties, OBJECTS, INSIDE_MAP | INSIDE_PATTERNS, ANY_DRAFT},
    {"additionalProperties", additional_properties, OBJECTS, INSIDE_ONE, ANY_DRAFT},
    {"propertyNames", property_names, OBJECTS, INSIDE_ONE, ANY_DRAFT},
    {"dependentRequired", dependencies, OBJECTS, 0, ONLY_2020},
    {"dependentSchemas", dependencies, OBJECTS, INSIDE_MAP | HERE, ONLY_2020},
    {"dependencies", dependencies, OBJECTS, INSIDE_MAP | HERE, ONLY_7},
    {"allOf", all_of, ANY, INSIDE_LIST | HERE, ANY_DRAFT},
    {"anyOf", any_of, ANY, INSIDE_LIST | HERE, ANY_DRAFT},
    {"oneOf", one_of, ANY, INSIDE_LIST | HERE, ANY_DRAFT},
    {"not", negation, ANY, INSIDE_ONE | HERE, ANY_DRAFT},
    {"if", condition, ANY, INSIDE_ONE | HERE, ANY_DRAFT},
    {"then", NULL, 0, INSIDE_ONE | HERE, ANY_DRAFT},
    {"else", NULL, 0, INSIDE_ONE | HERE, ANY_DRAFT},
    {"$defs", NULL, 0, INSIDE_MAP, ANY_DRAFT},
    {"definitions", NULL, 0, INSIDE_MAP, ANY_DRAFT},
    {"unevaluatedItems", unevaluated_items, LISTS, INSIDE_ONE, ONLY_2020},
    {"unevaluatedProperties", unevaluated_properties, OBJECTS, INSIDE_ONE, ONLY_2020},
    {0},
};
