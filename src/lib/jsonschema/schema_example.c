#include "lib/jsonschema/schema_example.h"

#include "lib/base/mem.h"
#include "lib/jsonschema/schema_parts.h"

#include <string.h>

#define SOFT_DEPTH_MAX  6   /* beyond this depth, generate minimal values */
#define PARTS_MAX       24  /* subschemas that apply to one value */
#define LENGTH_MAX      64  /* of a generated string or array */
#define SOFT_VALUES_MAX 500 /* beyond this many values, add only required ones */

/* The subschemas that apply to one value: its schema, the targets of references, all of allOf, and one alternative
 * each of anyOf, oneOf and then/else. */
struct parts {
    const json_t *all[PARTS_MAX];
    size_t n;
};

struct generator {
    const struct json_schema *s, *other;
    struct rng *rng;
    unsigned depth, values;
};

static bool is_large(const struct generator *g)
{
    return g->depth > SOFT_DEPTH_MAX || g->values > SOFT_VALUES_MAX;
}

static bool flip_coin(struct generator *g)
{
    return rng_below(g->rng, 2);
}

static const json_t *pick_item(struct generator *g, const json_t *list)
{
    size_t n = json_array_size(list);

    return n ? json_array_get(list, (size_t)rng_below(g->rng, n)) : NULL;
}

static void collect_parts(struct generator *g, struct parts *p, const json_t *schema)
{
    const struct schema_node *node = json_is_object(schema) ? schema_node(g->s, schema) : NULL;

    if (!node || p->n == PARTS_MAX)
        return;
    p->all[p->n++] = schema;
    for (size_t i = 0; i < node->rules_n; i++)
        collect_parts(g, p, node->rules[i].target);
    const json_t *all = json_object_get(schema, "allOf");

    for (size_t i = 0; i < json_array_size(all); i++)
        collect_parts(g, p, json_array_get(all, i));
    collect_parts(g, p, pick_item(g, json_object_get(schema, "anyOf")));
    collect_parts(g, p, pick_item(g, json_object_get(schema, "oneOf")));
    if (json_object_get(schema, "if"))
        collect_parts(g, p, json_object_get(schema, flip_coin(g) ? "then" : "else"));
}

/* Picks at random one of the values that the subschemas have for a keyword. */
static const json_t *pick_keyword(struct generator *g, const struct parts *p, const char *keyword)
{
    const json_t *ret = NULL;

    for (size_t i = 0; i < p->n; i++) {
        const json_t *value = json_object_get(p->all[i], keyword);

        ret = value && (!ret || flip_coin(g)) ? value : ret;
    }
    return ret;
}

static json_t *generate_value(struct generator *g, const json_t *schema);

static json_t *generate_number(struct generator *g, const struct parts *p, bool integer)
{
    static const char *const bounds[] = {"minimum", "maximum", "exclusiveMinimum",
                                         "exclusiveMaximum", "multipleOf"};
    const json_t *bound = pick_keyword(g, p, bounds[rng_below(g->rng, 5)]);
    double value = json_number_value(bound) + (double)rng_between(g->rng, -1, 1);

    if (!integer && flip_coin(g))
        return json_real(value + 0.5);
    return value > -1e15 && value < 1e15 ? json_integer((json_int_t)value) : json_real(value);
}

static size_t pick_size(struct generator *g, const struct parts *p, const char *min_keyword,
                        const char *max_keyword)
{
    const json_t *bound = pick_keyword(g, p, flip_coin(g) ? min_keyword : max_keyword);
    double size = bound ? json_number_value(bound) + (double)rng_between(g->rng, -1, 1)
                        : (double)rng_below(g->rng, 4);

    return size < 0 ? 0 : size > LENGTH_MAX ? LENGTH_MAX : (size_t)size;
}

static json_t *generate_string(struct generator *g, const struct parts *p)
{
    char text[LENGTH_MAX + 1];
    size_t len = pick_size(g, p, "minLength", "maxLength");

    memset(text, flip_coin(g) ? 'a' : '1', len);
    return json_stringn(text, len);
}

static json_t *generate_array(struct generator *g, const struct parts *p)
{
    json_t *ret = json_array();
    const json_t *items = pick_keyword(g, p, "items"), *first = pick_keyword(g, p, "prefixItems");
    size_t n = is_large(g) ? 0 : pick_size(g, p, "minItems", "maxItems");

    if (json_is_array(items)) {
        first = items;
        items = pick_keyword(g, p, "additionalItems");
    }
    for (size_t i = 0; i < n; i++)
        json_array_append_new(
            ret, generate_value(g, i < json_array_size(first) ? json_array_get(first, i) : items));
    return ret;
}

static void generate_members(struct generator *g, json_t *ret, const json_t *properties,
                             const json_t *names)
{
    const char *key;
    json_t *schema;

    for (size_t i = 0; i < json_array_size(names); i++) {
        key = json_string_value(json_array_get(names, i));
        if (!json_object_get(ret, key))
            json_object_set_new(ret, key, generate_value(g, json_object_get(properties, key)));
    }
    json_object_foreach((json_t *)(uintptr_t)properties, key, schema)
    {
        if (!is_large(g) && flip_coin(g))
            json_object_set_new(ret, key, generate_value(g, schema));
    }
}

/* Adds, at random, property names from anywhere in the other schema, with arbitrary values. */
static void add_other_properties(struct generator *g, json_t *ret)
{
    const char *key;
    json_t *schema;

    for (const struct schema_node *n = g->other->first; n; n = n->next) {
        json_object_foreach(json_object_get(n->json, "properties"), key, schema)
        {
            if (!json_object_get(ret, key) && rng_below(g->rng, 8) == 0)
                json_object_set_new(ret, key, generate_value(g, NULL));
        }
    }
    if (rng_below(g->rng, 8) == 0)
        json_object_set_new(ret, "other", generate_value(g, NULL));
}

static json_t *generate_object(struct generator *g, const struct parts *p)
{
    json_t *ret = json_object();

    for (size_t i = 0; i < p->n; i++)
        generate_members(g, ret, json_object_get(p->all[i], "properties"),
                         json_object_get(p->all[i], "required"));
    if (!is_large(g) && flip_coin(g))
        add_other_properties(g, ret);
    return ret;
}

static json_t *generate_of_type(struct generator *g, const struct parts *p, const char *type)
{
    static const char *const all[] = {"object",  "array", "string", "number",
                                      "integer", "null",  "boolean"};

    if (!type)
        type = all[rng_below(g->rng, 7)];
    if (strcmp(type, "object") == 0)
        return generate_object(g, p);
    if (strcmp(type, "array") == 0)
        return generate_array(g, p);
    if (strcmp(type, "string") == 0)
        return generate_string(g, p);
    if (strcmp(type, "null") == 0)
        return json_null();
    if (strcmp(type, "boolean") == 0)
        return json_boolean(flip_coin(g));
    return generate_number(g, p, strcmp(type, "integer") == 0);
}

/* NULL, true and false are all treated as allowing any value. */
static json_t *generate_value(struct generator *g, const json_t *schema)
{
    struct parts p = {0};

    if (g->depth > 4 * SOFT_DEPTH_MAX || ++g->values > 2 * SOFT_VALUES_MAX)
        return json_null(); /* cuts off a schema that requires itself recursively */
    collect_parts(g, &p, schema);
    const json_t *fixed = pick_keyword(g, &p, "const"), *type = pick_keyword(g, &p, "type");

    if (!fixed)
        fixed = pick_item(g, pick_keyword(g, &p, "enum"));
    if (!fixed && flip_coin(g))
        fixed = pick_item(g, pick_keyword(g, &p, "examples"));
    if (!fixed && flip_coin(g))
        fixed = pick_keyword(g, &p, "default");
    if (fixed)
        return json_deep_copy(fixed);
    if (json_is_array(type))
        type = pick_item(g, type);
    const char *name = json_string_value(type);

    if (!type && (pick_keyword(g, &p, "properties") || pick_keyword(g, &p, "required")) &&
        rng_below(g->rng, 8))
        name = "object";
    g->depth++;
    json_t *ret = generate_of_type(g, &p, name);

    g->depth--;
    return ret;
}

json_t *schema_example_generate(const struct json_schema *s, const struct json_schema *other,
                                struct rng *rng)
{
    struct generator g = {.s = s, .other = other, .rng = rng};

    return generate_value(&g, s->root);
}
