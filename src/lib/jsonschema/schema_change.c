/* For each rule of the new schema (`next`), the proof searches the old schema for constraints (`premises`) that imply
 * it. */
#include "lib/jsonschema/schema_change.h"

#include "lib/jsonschema/schema_example.h"
#include "lib/jsonschema/schema_premises.h"

#include <stdlib.h>
#include <string.h>

#define PROOF_STEPS_MAX  20000u
#define NESTING_MAX      64 /* maximum nesting of comparisons */
#define EXAMPLE_ATTEMPTS 400

struct pair {
    const json_t *old, *next;
};

struct proof {
    const struct json_schema *old, *next;
    /* comparisons in progress; one that recurs is assumed to hold */
    struct pair stack[NESTING_MAX];
    size_t depth, steps;
    json_t *unchanged_refs; /* a set; includes the references that are being compared */
    /* the first node with a rule that could not be proved */
    const struct schema_node *unproved_node;
    const char *unproved_rule;
};

static bool prove_implies(struct proof *p, const json_t *old, const json_t *next);

/* ---- objects ---- */

static bool pattern_matches(const struct json_schema *s, const char *pattern, const char *name)
{
    return regex_find(schema_find_pattern(s, bytes_str(pattern)), bytes_str(name),
                      SCHEMA_PATTERN_STEPS) == 1;
}

/* Returns whether the old constraints on the property `name` imply `next`. */
static bool prove_property(struct proof *p, const struct schema_premises *premises,
                           const char *name, const json_t *next)
{
    const char *pattern;
    json_t *schema;

    for (size_t i = 0; i < premises->n; i++) {
        const json_t *own = json_object_get(json_object_get(premises->all[i], "properties"), name);
        const json_t *others = json_object_get(premises->all[i], "additionalProperties");
        bool known = own != NULL;

        if (own && prove_implies(p, own, next))
            return true;
        json_object_foreach(json_object_get(premises->all[i], "patternProperties"), pattern, schema)
        {
            if (!pattern_matches(p->old, pattern, name))
                continue;
            known = true;
            if (prove_implies(p, schema, next))
                return true;
        }
        if (!known && others && prove_implies(p, others, next))
            return true;
    }
    return prove_implies(p, json_true(), next);
}

static bool prove_properties(struct proof *p, const struct schema_premises *premises,
                             const struct schema_rule *r)
{
    const char *key;
    json_t *schema;

    json_object_foreach((json_t *)(uintptr_t)r->value, key, schema)
    {
        if (!prove_property(p, premises, key, schema))
            return false;
    }
    return true;
}

static bool is_listed_property(const struct proof *p, const struct schema_node *next,
                               const char *name)
{
    const char *pattern;
    json_t *schema;

    if (json_object_get(json_object_get(next->json, "properties"), name))
        return true;
    json_object_foreach(json_object_get(next->json, "patternProperties"), pattern, schema)
    {
        if (pattern_matches(p->next, pattern, name))
            return true;
    }
    return false;
}

/* A single old subschema must imply the rule for all names that the new schema does not list. */
static bool prove_additional(struct proof *p, const struct schema_premises *premises,
                             const struct schema_node *node, const struct schema_rule *r)
{
    const json_t *patterns = json_object_get(node->json, "patternProperties");
    const char *key;
    json_t *schema;

    for (size_t i = 0; i < premises->n; i++) {
        const json_t *others = json_object_get(premises->all[i], "additionalProperties");
        bool ret = prove_implies(p, others ? others : json_true(), r->value);

        json_object_foreach(json_object_get(premises->all[i], "properties"), key, schema)
        {
            ret = ret &&
                  (is_listed_property(p, node, key) || prove_property(p, premises, key, r->value));
        }
        json_object_foreach(json_object_get(premises->all[i], "patternProperties"), key, schema)
        {
            ret = ret && (json_object_get(patterns, key) || prove_implies(p, schema, r->value));
        }
        if (ret)
            return true;
    }
    return prove_implies(p, json_true(), r->value);
}

/* Each pattern's schema must be implied for the matching names that the old schema lists, and for any others that it
 * allows. */
static bool prove_patterns(struct proof *p, const struct schema_premises *premises,
                           const struct schema_rule *r)
{
    const char *pattern, *key;
    json_t *next, *old;

    json_object_foreach((json_t *)(uintptr_t)r->value, pattern, next)
    {
        bool ret = prove_implies(p, json_true(), next);

        for (size_t i = 0; !ret && i < premises->n; i++) {
            const json_t *same =
                json_object_get(json_object_get(premises->all[i], "patternProperties"), pattern);
            const json_t *others = json_object_get(premises->all[i], "additionalProperties");

            ret = same && prove_implies(p, same, next);
            if (ret || !others || json_object_get(premises->all[i], "patternProperties"))
                continue;
            ret = prove_implies(p, others, next);
            json_object_foreach(json_object_get(premises->all[i], "properties"), key, old)
            {
                ret =
                    ret && (!pattern_matches(p->next, pattern, key) || prove_implies(p, old, next));
            }
        }
        if (!ret)
            return false;
    }
    return true;
}

static bool prove_property_names(struct proof *p, const struct schema_premises *premises,
                                 const struct schema_rule *r)
{
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *old = json_object_get(premises->all[i], "propertyNames");

        if (old && prove_implies(p, old, r->value))
            return true;
    }
    return false;
}

/* ---- arrays ---- */

static const json_t *prefix_items(const struct proof *p, const json_t *schema)
{
    const json_t *items = json_object_get(schema, "items");

    if (p->old->draft == JSON_SCHEMA_DRAFT_7)
        return json_is_array(items) ? items : NULL;
    return json_object_get(schema, "prefixItems");
}

/* Returns the schema for the item at index `at`. All indexes after the prefix items share one schema. */
static const json_t *item_schema(const struct proof *p, const json_t *schema, size_t at)
{
    const json_t *items = json_object_get(schema, "items");
    const json_t *first = prefix_items(p, schema);
    const json_t *rest = json_is_array(items) ? json_object_get(schema, "additionalItems") : items;

    return at < json_array_size(first) ? json_array_get(first, at) : rest ? rest : json_true();
}

static bool prove_items(struct proof *p, const struct schema_premises *premises,
                        const struct schema_node *node)
{
    size_t n = json_array_size(prefix_items(p, node->json));

    for (size_t i = 0; i < premises->n; i++) {
        size_t more = json_array_size(prefix_items(p, premises->all[i]));

        n = more > n ? more : n;
    }
    for (size_t at = 0; at <= n; at++) {
        bool ret = prove_implies(p, json_true(), item_schema(p, node->json, at));

        for (size_t i = 0; !ret && i < premises->n; i++)
            ret = prove_implies(p, item_schema(p, premises->all[i], at),
                                item_schema(p, node->json, at));
        if (!ret)
            return false;
    }
    return true;
}

/* ---- references ---- */

/* Returns NULL if the reference is unused, or has several targets because of $id. */
static const json_t *find_target(const struct json_schema *s, const json_t *ref)
{
    const json_t *ret = NULL;

    for (const struct schema_node *n = s->first; n; n = n->next) {
        for (size_t i = 0; i < n->rules_n; i++) {
            const struct schema_rule *r = &n->rules[i];

            if (!r->target || !json_equal(r->value, ref))
                continue;
            if (ret && ret != r->target)
                return NULL;
            ret = r->target;
        }
    }
    return ret;
}

/* Returns whether all references that are reachable from `value` have equal targets in both schemas. */
static bool has_same_targets(struct proof *p, const json_t *value)
{
    const json_t *ref = json_object_get(value, "$ref");
    const char *key;
    json_t *member;

    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!has_same_targets(p, json_array_get(value, i)))
            return false;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (!has_same_targets(p, member))
            return false;
    }
    if (!json_is_string(ref) || json_object_get(p->unchanged_refs, json_string_value(ref)))
        return true;
    if (++p->steps > PROOF_STEPS_MAX)
        return false;
    const json_t *target = find_target(p->next, ref);

    json_object_set_new(p->unchanged_refs, json_string_value(ref), json_true());
    if (json_equal(find_target(p->old, ref), target) && has_same_targets(p, target))
        return true;
    json_object_clear(p->unchanged_refs); /* other entries may have relied on this one */
    return false;
}

/* ---- all rules ---- */

static bool prove_schema(struct proof *p, const struct schema_premises *premises,
                         const json_t *next);

static bool prove_any_of(struct proof *p, const struct schema_premises *premises,
                         const json_t *schemas)
{
    for (size_t i = 0; i < json_array_size(schemas); i++) {
        if (prove_schema(p, premises, json_array_get(schemas, i)))
            return true;
    }
    return false;
}

static bool prove_all_of(struct proof *p, const struct schema_premises *premises,
                         const json_t *schemas)
{
    for (size_t i = 0; i < json_array_size(schemas); i++) {
        if (!prove_schema(p, premises, json_array_get(schemas, i)))
            return false;
    }
    return true;
}

static bool prove_rule(struct proof *p, const struct schema_premises *premises,
                       const struct schema_node *node, const struct schema_rule *r)
{
    const char *name = r->keyword->name;
    bool implied = schema_premises_imply(premises, node, r);

    /* The premises compare only the text of a reference. */
    if (strcmp(name, "$ref") == 0)
        return (implied && has_same_targets(p, node->json)) || prove_schema(p, premises, r->target);
    if (implied)
        return true;
    if (strcmp(name, "allOf") == 0)
        return prove_all_of(p, premises, r->value);
    if (strcmp(name, "anyOf") == 0)
        return prove_any_of(p, premises, r->value);
    if (strcmp(name, "properties") == 0)
        return prove_properties(p, premises, r);
    if (strcmp(name, "patternProperties") == 0)
        return prove_patterns(p, premises, r);
    if (strcmp(name, "additionalProperties") == 0)
        return prove_additional(p, premises, node, r);
    if (strcmp(name, "propertyNames") == 0)
        return prove_property_names(p, premises, r);
    if (strcmp(name, "items") == 0 || strcmp(name, "prefixItems") == 0 ||
        strcmp(name, "additionalItems") == 0)
        return prove_items(p, premises, node);
    return false;
}

/* If the old schema enumerates its values, validates each of them against `next`. */
static bool prove_by_enumeration(const struct proof *p, const struct schema_premises *premises,
                                 const json_t *next)
{
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *constant = json_object_get(premises->all[i], "const");
        const json_t *choices = json_object_get(premises->all[i], "enum");
        bool ret = constant ? schema_part_accepts(p->next, next, constant, NULL) : choices != NULL;

        for (size_t j = 0; !constant && ret && j < json_array_size(choices); j++)
            ret = schema_part_accepts(p->next, next, json_array_get(choices, j), NULL);
        if (ret)
            return true;
    }
    return false;
}

/* Case split: proves each alternative of an old anyOf or oneOf, together with the other constraints. */
static bool prove_by_cases(struct proof *p, const struct schema_premises *premises,
                           const json_t *next)
{
    for (size_t i = 0; i < premises->n; i++) {
        const json_t *alternatives = json_object_get(premises->all[i], "anyOf");
        bool ret = true;

        if (premises->split & (1u << i))
            continue;
        alternatives = alternatives ? alternatives : json_object_get(premises->all[i], "oneOf");
        for (size_t j = 0; ret && j < json_array_size(alternatives); j++) {
            struct schema_premises branch = *premises;

            branch.split |= 1u << i;
            schema_premises_add(p->old, &branch, json_array_get(alternatives, j));
            ret = prove_schema(p, &branch, next);
        }
        if (alternatives && ret)
            return true;
    }
    return false;
}

static bool prove_schema(struct proof *p, const struct schema_premises *premises,
                         const json_t *next)
{
    if (json_is_true(next) || premises->unsatisfiable)
        return true;
    if (json_is_false(next) || ++p->steps > PROOF_STEPS_MAX)
        return false;
    const struct schema_node *node = schema_node(p->next, next);

    bool ret = true;

    if (prove_by_enumeration(p, premises, next))
        return true;
    for (size_t i = 0; ret && i < node->rules_n; i++) {
        ret = prove_rule(p, premises, node, &node->rules[i]);
        if (!ret && !p->unproved_rule) {
            p->unproved_node = node;
            p->unproved_rule = node->rules[i].keyword->name;
        }
    }
    return ret || prove_by_cases(p, premises, next);
}

static bool prove_implies(struct proof *p, const json_t *old, const json_t *next)
{
    struct schema_premises premises = {0};

    if (json_is_true(next) || json_is_false(old))
        return true;
    for (size_t i = 0; i < p->depth; i++) {
        if (p->stack[i].old == old && p->stack[i].next == next)
            return true;
    }
    if (p->depth == NESTING_MAX)
        return false;
    p->stack[p->depth++] = (struct pair){old, next};
    schema_premises_add(p->old, &premises, old);
    bool ret = prove_schema(p, &premises, next);

    p->depth--;
    return ret;
}

/* ---- counterexamples ---- */

static bool find_counterexample(const struct json_schema *old, const struct json_schema *next,
                                struct buf *why)
{
    struct rng rng;
    bool ret = false;

    rng_seed(&rng, 1);
    for (int i = 0; !ret && i < EXAMPLE_ATTEMPTS; i++) {
        json_t *value = schema_example_generate(old, next, &rng);
        struct buf rule = {0};

        ret = json_schema_accepts(old, value, NULL) && !json_schema_accepts(next, value, &rule);
        if (ret) {
            char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

            buf_printf(why, "for example %s: %s", text, buf_cstr(&rule));
            free(text);
        }
        buf_deinit(&rule);
        json_decref(value);
    }
    return ret;
}

/* Returns true if the schema has no $dynamicRef, whose meaning depends on the evaluation path. */
static bool is_static(const struct json_schema *s)
{
    for (const struct schema_node *n = s->first; n; n = n->next) {
        if (json_object_get(n->json, "$dynamicRef"))
            return false;
    }
    return true;
}

enum schema_change schema_change(const struct json_schema *old, const struct json_schema *next,
                                 struct buf *why)
{
    struct proof p = {.old = old, .next = next, .unchanged_refs = json_object()};
    bool proved = old->draft == next->draft &&
                  (json_equal(old->root, next->root) ||
                   (is_static(next) && prove_implies(&p, old->root, next->root)));

    json_decref(p.unchanged_refs);
    if (proved)
        return SCHEMA_COMPATIBLE;
    if (find_counterexample(old, next, why))
        return SCHEMA_INCOMPATIBLE;
    buf_printf(why, "cannot determine whether \"%s\" at #%s rejects values that were valid before",
               p.unproved_rule ? p.unproved_rule : "false",
               p.unproved_node ? p.unproved_node->pointer : "");
    return SCHEMA_UNDECIDED;
}
