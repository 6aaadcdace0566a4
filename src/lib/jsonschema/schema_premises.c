#include "lib/jsonschema/schema_premises.h"

#include "lib/jsonschema/json_value.h"

#include <string.h>

#define ALL_TYPES 0xffu

void schema_premises_add(const struct json_schema *old, struct schema_premises *premises,
                         const json_t *subschema)
{
    const struct schema_node *node = json_is_object(subschema) ? schema_node(old, subschema) : NULL;

    premises->unsatisfiable = premises->unsatisfiable || json_is_false(subschema);
    if (!node || premises->n == SCHEMA_PREMISES_MAX)
        return;
    for (size_t i = 0; i < node->rules_n; i++) {
        if (strcmp(node->rules[i].keyword->name, "$ref") == 0)
            schema_premises_add(old, premises, node->rules[i].target);
    }
    if (old->draft == JSON_SCHEMA_DRAFT_7 && json_object_get(subschema, "$ref"))
        return; /* draft 7 ignores the siblings of $ref */
    if (premises->n < SCHEMA_PREMISES_MAX)
        premises->all[premises->n++] = subschema;
    const json_t *all = json_object_get(subschema, "allOf");

    for (size_t i = 0; i < json_array_size(all); i++)
        schema_premises_add(old, premises, json_array_get(all, i));
}

/* ---- types ---- */

static unsigned allowed_types(const struct schema_premises *premises)
{
    unsigned ret = ALL_TYPES;

    for (size_t i = 0; i < premises->n; i++) {
        const json_t *type = json_object_get(premises->all[i], "type");

        ret &= type ? schema_type_mask(type) : ALL_TYPES;
    }
    return ret;
}

/* ---- numeric bounds and identical rules ---- */

static bool has_reference(const json_t *value)
{
    const char *key;
    json_t *member;

    for (size_t i = 0; i < json_array_size(value); i++) {
        if (has_reference(json_array_get(value, i)))
            return true;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (strcmp(key, "$ref") == 0 || strcmp(key, "$dynamicRef") == 0 || has_reference(member))
            return true;
    }
    return false;
}

/* Returns -1 for an upper-bound keyword, 1 for a lower-bound keyword, and 0 for any other. */
static int bound_direction(const char *name)
{
    if (strncmp(name, "max", 3) == 0 || strcmp(name, "exclusiveMaximum") == 0)
        return -1;
    return strncmp(name, "min", 3) == 0 || strcmp(name, "exclusiveMinimum") == 0;
}

static bool implies_bound(const struct schema_premises *premises, const struct schema_rule *r)
{
    const char *name = r->keyword->name;
    bool exclusive = strncmp(name, "exclusive", 9) == 0;
    const char *other = strstr(name, "aximum")   ? exclusive ? "maximum" : "exclusiveMaximum"
                        : strstr(name, "inimum") ? exclusive ? "minimum" : "exclusiveMinimum"
                                                 : "";
    int sign = bound_direction(name);

    for (size_t i = 0; i < premises->n; i++) {
        const json_t *same = json_object_get(premises->all[i], name);
        const json_t *related = json_object_get(premises->all[i], other);

        if (same && json_compare_numbers(same, r->value) * sign >= 0)
            return true;
        if (related && json_compare_numbers(related, r->value) * sign >= exclusive)
            return true;
    }
    /* A minimum size of 0 always holds. */
    return json_number_value(r->value) <= 0 && sign > 0 && !strstr(name, "inimum");
}

/* `if` and `contains` depend on sibling keywords, which must be identical too. */
static bool has_same_siblings(const json_t *old, const struct schema_node *next, const char *name)
{
    static const char *const groups[][3] = {{"if", "then", "else"},
                                            {"contains", "minContains", "maxContains"}};

    for (size_t g = 0; g < 2; g++) {
        for (size_t i = 1; strcmp(name, groups[g][0]) == 0 && i < 3; i++) {
            const json_t *a = json_object_get(old, groups[g][i]);
            const json_t *b = json_object_get(next->json, groups[g][i]);

            if ((a || b) &&
                (!a || !b || !json_equal((json_t *)(uintptr_t)a, (json_t *)(uintptr_t)b) ||
                 has_reference(a)))
                return false;
        }
    }
    return true;
}

static bool has_identical_rule(const struct schema_premises *premises,
                               const struct schema_node *node, const struct schema_rule *r)
{
    const char *name = r->keyword->name;

    /* The meaning of these depends on a reference or on sibling keywords. */
    if (has_reference(r->value) || strncmp(name, "unevaluated", 11) == 0 ||
        strncmp(name, "additional", 10) == 0 || strcmp(name, "items") == 0)
        return false;
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *old = json_object_get(premises->all[i], name);

        if (old && json_is_equivalent(old, r->value) &&
            has_same_siblings(premises->all[i], node, name))
            return true;
    }
    return false;
}

static bool implies_multiple_of(const struct schema_premises *premises, const struct schema_rule *r)
{
    json_t *one = json_integer(1);
    bool ret =
        !(allowed_types(premises) & SCHEMA_TYPE(JSON_REAL)) && json_is_multiple(one, r->value);

    json_decref(one);
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *old = json_object_get(premises->all[i], "multipleOf");

        ret = ret || (old && json_is_multiple(old, r->value));
    }
    return ret;
}

static bool is_required(const struct schema_premises *premises, const char *name)
{
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *names = json_object_get(premises->all[i], "required");

        for (size_t j = 0; j < json_array_size(names); j++) {
            if (strcmp(json_string_value(json_array_get(names, j)), name) == 0)
                return true;
        }
    }
    return false;
}

static bool implies_required(const struct schema_premises *premises, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (!is_required(premises, json_string_value(json_array_get(names, i))))
            return false;
    }
    return true;
}

bool schema_premises_imply(const struct schema_premises *premises, const struct schema_node *node,
                           const struct schema_rule *r)
{
    const char *name = r->keyword->name;
    unsigned types = allowed_types(premises);

    if (!(r->keyword->types & types) || has_identical_rule(premises, node, r))
        return true;
    if (strcmp(name, "type") == 0)
        return !(types & ~schema_type_mask(r->value));
    if (bound_direction(name) != 0)
        return implies_bound(premises, r);
    if (strcmp(name, "multipleOf") == 0)
        return implies_multiple_of(premises, r);
    if (strcmp(name, "required") == 0)
        return implies_required(premises, r->value);
    return strcmp(name, "uniqueItems") == 0 && !json_is_true(r->value);
}
