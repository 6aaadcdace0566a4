#include "lib/jsonschema/schema_example.h"

#include "lib/base/mem.h"
#include "lib/jsonschema/schema_parts.h"

#include <string.h>

#define DEEP  6   /* beyond this depth, generate minimal values */
#define PARTS 24  /* subschemas that apply to one value */
#define LONG  64  /* of a generated string or array */
#define MOST  500 /* beyond this many values, add only required ones */

/* The subschemas that apply to one value: its schema, the targets of references, all of allOf, and one alternative
 * each of anyOf, oneOf and then/else. */
struct parts {
    const json_t *all[PARTS];
    size_t n;
};

struct draw {
    const struct json_schema *s, *also;
    struct rng *rng;
    unsigned depth, values;
};

static bool is_large(const struct draw *d)
{
    return d->depth > DEEP || d->values > MOST;
}

static bool maybe(struct draw *d)
{
    return rng_below(d->rng, 2);
}

static const json_t *one_of(struct draw *d, const json_t *list)
{
    size_t n = json_array_size(list);

    return n ? json_array_get(list, (size_t)rng_below(d->rng, n)) : NULL;
}

static void gather(struct draw *d, struct parts *p, const json_t *schema)
{
    const struct schema_node *node = json_is_object(schema) ? schema_node(d->s, schema) : NULL;

    if (!node || p->n == PARTS)
        return;
    p->all[p->n++] = schema;
    for (size_t i = 0; i < node->rules_n; i++)
        gather(d, p, node->rules[i].target);
    const json_t *all = json_object_get(schema, "allOf");

    for (size_t i = 0; i < json_array_size(all); i++)
        gather(d, p, json_array_get(all, i));
    gather(d, p, one_of(d, json_object_get(schema, "anyOf")));
    gather(d, p, one_of(d, json_object_get(schema, "oneOf")));
    if (json_object_get(schema, "if"))
        gather(d, p, json_object_get(schema, maybe(d) ? "then" : "else"));
}

/* Picks at random one of the values that the subschemas have for a keyword. */
static const json_t *said(struct draw *d, const struct parts *p, const char *keyword)
{
    const json_t *ret = NULL;

    for (size_t i = 0; i < p->n; i++) {
        const json_t *value = json_object_get(p->all[i], keyword);

        ret = value && (!ret || maybe(d)) ? value : ret;
    }
    return ret;
}

static json_t *draw(struct draw *d, const json_t *schema);

static json_t *draw_number(struct draw *d, const struct parts *p, bool whole)
{
    static const char *const bounds[] = {"minimum", "maximum", "exclusiveMinimum",
                                         "exclusiveMaximum", "multipleOf"};
    const json_t *bound = said(d, p, bounds[rng_below(d->rng, 5)]);
    double value = json_number_value(bound) + (double)rng_between(d->rng, -1, 1);

    if (!whole && maybe(d))
        return json_real(value + 0.5);
    return value > -1e15 && value < 1e15 ? json_integer((json_int_t)value) : json_real(value);
}

static size_t draw_size(struct draw *d, const struct parts *p, const char *least, const char *most)
{
    const json_t *bound = said(d, p, maybe(d) ? least : most);
    double size = bound ? json_number_value(bound) + (double)rng_between(d->rng, -1, 1)
                        : (double)rng_below(d->rng, 4);

    return size < 0 ? 0 : size > LONG ? LONG : (size_t)size;
}

static json_t *draw_string(struct draw *d, const struct parts *p)
{
    char text[LONG + 1];
    size_t len = draw_size(d, p, "minLength", "maxLength");

    memset(text, maybe(d) ? 'a' : '1', len);
    return json_stringn(text, len);
}

static json_t *draw_list(struct draw *d, const struct parts *p)
{
    json_t *ret = json_array();
    const json_t *items = said(d, p, "items"), *first = said(d, p, "prefixItems");
    size_t n = is_large(d) ? 0 : draw_size(d, p, "minItems", "maxItems");

    if (json_is_array(items)) {
        first = items;
        items = said(d, p, "additionalItems");
    }
    for (size_t i = 0; i < n; i++)
        json_array_append_new(
            ret, draw(d, i < json_array_size(first) ? json_array_get(first, i) : items));
    return ret;
}

static void draw_members(struct draw *d, json_t *ret, const json_t *properties, const json_t *names)
{
    const char *key;
    json_t *schema;

    for (size_t i = 0; i < json_array_size(names); i++) {
        key = json_string_value(json_array_get(names, i));
        if (!json_object_get(ret, key))
            json_object_set_new(ret, key, draw(d, json_object_get(properties, key)));
    }
    json_object_foreach((json_t *)(uintptr_t)properties, key, schema)
    {
        if (!is_large(d) && maybe(d))
            json_object_set_new(ret, key, draw(d, schema));
    }
}

/* Adds, at random, property names from anywhere in the other schema, with arbitrary values. */
static void add_foreign(struct draw *d, json_t *ret)
{
    const char *key;
    json_t *schema;

    for (const struct schema_node *n = d->also->first; n; n = n->next) {
        json_object_foreach(json_object_get(n->json, "properties"), key, schema)
        {
            if (!json_object_get(ret, key) && rng_below(d->rng, 8) == 0)
                json_object_set_new(ret, key, draw(d, NULL));
        }
    }
    if (rng_below(d->rng, 8) == 0)
        json_object_set_new(ret, "other", draw(d, NULL));
}

static json_t *draw_object(struct draw *d, const struct parts *p)
{
    json_t *ret = json_object();

    for (size_t i = 0; i < p->n; i++)
        draw_members(d, ret, json_object_get(p->all[i], "properties"),
                     json_object_get(p->all[i], "required"));
    if (!is_large(d) && maybe(d))
        add_foreign(d, ret);
    return ret;
}

static json_t *draw_type(struct draw *d, const struct parts *p, const char *type)
{
    static const char *const all[] = {"object",  "array", "string", "number",
                                      "integer", "null",  "boolean"};

    if (!type)
        type = all[rng_below(d->rng, 7)];
    if (strcmp(type, "object") == 0)
        return draw_object(d, p);
    if (strcmp(type, "array") == 0)
        return draw_list(d, p);
    if (strcmp(type, "string") == 0)
        return draw_string(d, p);
    if (strcmp(type, "null") == 0)
        return json_null();
    if (strcmp(type, "boolean") == 0)
        return json_boolean(maybe(d));
    return draw_number(d, p, strcmp(type, "integer") == 0);
}

/* NULL, true and false are all treated as allowing any value. */
static json_t *draw(struct draw *d, const json_t *schema)
{
    struct parts p = {0};

    if (d->depth > 4 * DEEP || ++d->values > 2 * MOST)
        return json_null(); /* cuts off a schema that requires itself recursively */
    gather(d, &p, schema);
    const json_t *fixed = said(d, &p, "const"), *type = said(d, &p, "type");

    if (!fixed)
        fixed = one_of(d, said(d, &p, "enum"));
    if (!fixed && maybe(d))
        fixed = one_of(d, said(d, &p, "examples"));
    if (!fixed && maybe(d))
        fixed = said(d, &p, "default");
    if (fixed)
        return json_deep_copy(fixed);
    if (json_is_array(type))
        type = one_of(d, type);
    const char *name = json_string_value(type);

    if (!type && (said(d, &p, "properties") || said(d, &p, "required")) && rng_below(d->rng, 8))
        name = "object";
    d->depth++;
    json_t *ret = draw_type(d, &p, name);

    d->depth--;
    return ret;
}

json_t *schema_example(const struct json_schema *s, const struct json_schema *also, struct rng *rng)
{
    struct draw d = {.s = s, .also = also, .rng = rng};

    return draw(&d, s->all);
}
