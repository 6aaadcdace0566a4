/* Compiles a schema into nodes, and validates values against them. */
#include "lib/jsonschema/json_schema.h"

#include "lib/base/mem.h"
#include "lib/jsonschema/schema_parts.h"

#include <stdlib.h>
#include <string.h>

#define SHOWN 60 /* maximum bytes of a value in an error message */

static int compare_json(const struct schema_node *a, const struct schema_node *b)
{
    /* Only for lookups; the address order is never observable. */
    return (a->json > b->json) - (a->json < b->json);
}

static int compare_text(const struct schema_regex *a, const struct schema_regex *b)
{
    return bytes_compare(a->text, b->text);
}

TREE_FUNCTIONS(node_by_json, schema_node, by_json, compare_json)
TREE_FUNCTIONS(regex_tree, schema_regex, by_text, compare_text)

struct schema_node *schema_node(const struct json_schema *s, const json_t *json)
{
    return TREE_FIND(node_by_json, (struct node_by_json *)(uintptr_t)&s->nodes,
                     &(struct schema_node){.json = json});
}

const struct regex *schema_pattern(const struct json_schema *s, struct bytes text)
{
    return TREE_FIND(regex_tree, (struct regex_tree *)(uintptr_t)&s->patterns,
                     &(struct schema_regex){.text = text})
        ->pattern;
}

/* ---- compilation ---- */

static bool has_keyword(const struct schema_keyword *k, enum json_schema_draft draft)
{
    return k->draft == ANY_DRAFT || (k->draft == ONLY_7) == (draft == JSON_SCHEMA_DRAFT_7);
}

/* Calls `each` for every subschema in a keyword's value. */
static bool each_inside(struct json_schema *s, const struct schema_keyword *k, const json_t *value,
                        const struct schema_node *node, struct buf *why,
                        bool (*each)(struct json_schema *s, const json_t *schema,
                                     const struct schema_node *node, const char *place,
                                     struct buf *why))
{
    const char *place = k->name, *key;
    json_t *schema;

    if ((k->inside & INSIDE_LIST) && json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            if (!each(s, json_array_get(value, i), node, arena_printf(&s->mem, "%s/%zu", place, i),
                      why))
                return false;
        }
    } else if ((k->inside & INSIDE_MAP) && json_is_object(value)) {
        json_object_foreach((json_t *)(uintptr_t)value, key, schema)
        {
            if (!each(s, schema, node, arena_printf(&s->mem, "%s/%s", place, key), why))
                return false;
        }
    } else if (k->inside & INSIDE_ONE) {
        return each(s, value, node, place, why);
    }
    return true;
}

static bool add_inside(struct json_schema *s, const json_t *schema, const struct schema_node *node,
                       const char *place, struct buf *why)
{
    return !json_is_object(schema) ||
           schema_add(s, schema, node->base, arena_printf(&s->mem, "%s/%s", node->place, place),
                      why);
}

bool schema_add(struct json_schema *s, const json_t *json, const char *base, const char *place,
                struct buf *why)
{
    struct schema_node *node = arena_alloc(&s->mem, sizeof(*node));

    if (++s->nodes_n > JSON_SCHEMA_NODES) {
        buf_printf(why, "it has more than %u parts", JSON_SCHEMA_NODES);
        return false;
    }
    *node = (struct schema_node){.json = json,
                                 .base = schema_base(s, json, base),
                                 .place = arena_str(&s->mem, bytes_str(place))};
    if (TREE_INSERT(node_by_json, &s->nodes, node))
        return true; /* already added through a reference */
    *s->last = node;
    s->last = &node->next;
    schema_name_all(s, node);
    for (const struct schema_keyword *k = schema_keywords; k->name; k++) {
        const json_t *value = json_object_get(json, k->name);

        if (value && has_keyword(k, s->draft) && !each_inside(s, k, value, node, why, add_inside))
            return false;
    }
    return true;
}

static bool add_pattern(struct json_schema *s, const struct schema_node *node, struct bytes text,
                        struct buf *why)
{
    struct schema_regex key = {.text = text}, *r;
    struct buf wrong = {0};

    if (TREE_FIND(regex_tree, &s->patterns, &key))
        return true;
    key.pattern = regex_javascript_new(text, &wrong);
    if (!key.pattern)
        buf_printf(why, "#%s: the pattern \"" BYTES_FMT "\": %s", node->place, BYTES_ARG(text),
                   buf_cstr(&wrong));
    buf_deinit(&wrong);
    if (!key.pattern)
        return false;
    r = arena_alloc(&s->mem, sizeof(*r));
    *r = key;
    TREE_INSERT(regex_tree, &s->patterns, r);
    return true;
}

static bool add_patterns(struct json_schema *s, const struct schema_node *node,
                         const struct schema_rule *rule, struct buf *why)
{
    const char *key;
    json_t *schema;

    if (strcmp(rule->keyword->name, "pattern") == 0)
        return add_pattern(
            s, node, bytes_of(json_string_value(rule->value), json_string_length(rule->value)),
            why);
    if (rule->keyword->inside & INSIDE_PATTERNS) {
        json_object_foreach((json_t *)(uintptr_t)rule->value, key, schema)
        {
            if (!add_pattern(s, node, bytes_str(key), why))
                return false;
        }
    }
    return true;
}

/* Builds the node's rules. Resolving its references may add more nodes. */
static bool read_rules(struct json_schema *s, struct schema_node *node, struct buf *why)
{
    bool alone = s->draft == JSON_SCHEMA_DRAFT_7 && json_object_get(node->json, "$ref");

    node->rules = arena_array(&s->mem, json_object_size(node->json) + 1, sizeof(*node->rules));
    for (const struct schema_keyword *k = schema_keywords; k->name; k++) {
        struct schema_rule *rule = &node->rules[node->rules_n];
        bool refers = k->inside & INSIDE_REFERENCE;

        *rule = (struct schema_rule){.keyword = k, .value = json_object_get(node->json, k->name)};
        if (!rule->value || !k->fits || !has_keyword(k, s->draft) || (alone && !refers))
            continue;
        s->tracks = s->tracks || strncmp(k->name, "unevaluated", 11) == 0;
        if (!add_patterns(s, node, rule, why) || (refers && !schema_resolve(s, node, rule, why)))
            return false;
        node->rules_n++;
    }
    return true;
}

/* ---- cycle detection ---- */

static bool is_open(struct json_schema *s, struct schema_node *node, struct buf *why);

static bool look_inside(struct json_schema *s, const json_t *schema, const struct schema_node *node,
                        const char *place, struct buf *why)
{
    (void)node;
    (void)place;
    return !json_is_object(schema) || is_open(s, schema_node(s, schema), why);
}

/* Depth-first search. Returns false if the subschemas that apply to the same value form a cycle or nest too deeply. */
static bool is_open(struct json_schema *s, struct schema_node *node, struct buf *why)
{
    if (node->walk == SCHEMA_OPEN)
        buf_printf(why, "#%s: it refers to itself endlessly for the same value", node->place);
    else if (node->walk == SCHEMA_NEW && s->open_n == JSON_SCHEMA_DEPTH)
        buf_printf(why, "#%s: more than %u schemas of one value lead there", node->place,
                   JSON_SCHEMA_DEPTH);
    if (node->walk != SCHEMA_NEW || s->open_n == JSON_SCHEMA_DEPTH)
        return node->walk == SCHEMA_CLOSED;
    node->walk = SCHEMA_OPEN;
    s->open_n++;
    for (size_t i = 0; i < node->rules_n; i++) {
        const struct schema_rule *r = &node->rules[i];

        if (r->target && !look_inside(s, r->target, node, "", why))
            return false;
        if ((r->keyword->inside & INSIDE_HERE) &&
            !each_inside(s, r->keyword, r->value, node, why, look_inside))
            return false;
    }
    node->walk = SCHEMA_CLOSED;
    s->open_n--;
    return true;
}

static struct json_schema *make(const json_t *schema, enum json_schema_draft draft, struct buf *why)
{
    struct json_schema *s = mem_alloc(sizeof(*s));
    bool right = true;

    *s = (struct json_schema){.all = json_deep_copy(schema), .draft = draft};
    s->last = &s->first;
    if (json_is_object(schema))
        right = schema_add(s, s->all, "", "", why);
    schema_name_whole(s, s->all, "");
    for (struct schema_node *n = s->first; right && n; n = n->next)
        right = read_rules(s, n, why);
    for (struct schema_node *n = s->first; right && n; n = n->next)
        right = is_open(s, n, why);
    if (right)
        return s;
    json_schema_free(s);
    return NULL;
}

struct json_schema *json_schema_new(const json_t *schema, enum json_schema_draft draft,
                                    struct buf *why)
{
    const char *says = json_string_value(json_object_get(schema, "$schema"));

    if (says && !schema_meta_draft(&draft, says)) {
        buf_printf(why, "$schema \"%s\" is not supported: use draft 7 or 2020-12", says);
        return NULL;
    }
    json_t *text = json_loads(schema_meta_text(draft), 0, NULL);
    struct json_schema *meta = make(text, draft, why);
    bool right = meta && json_schema_takes(meta, schema, why);

    json_decref(text);
    json_schema_free(meta);
    return right ? make(schema, draft, why) : NULL;
}

void json_schema_free(struct json_schema *s)
{
    struct schema_regex *r;

    if (!s)
        return;
    TREE_FOREACH (r, regex_tree, &s->patterns)
        regex_javascript_free(r->pattern);
    arena_deinit(&s->mem);
    json_decref(s->all);
    json_decref(s->meta[0]);
    json_decref(s->meta[1]);
    mem_free(s);
}

/* ---- validation ---- */

static void print_place(struct buf *out, const struct schema_spot *spot)
{
    if (!spot)
        return;
    print_place(out, spot->up);
    if (spot->key)
        buf_printf(out, "/%s", spot->key);
    else
        buf_printf(out, "/%zu", spot->index);
}

static void print_brief(struct buf *out, const json_t *value)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    size_t len = text ? strlen(text) : 0, shown = len > SHOWN ? SHOWN : len;

    while (shown && shown < len && (text[shown] & 0xc0) == 0x80)
        shown--; /* do not split a UTF-8 sequence */
    buf_append(out, text, shown);
    buf_str(out, shown < len ? "..." : "");
    free(text);
}

bool schema_fault(struct schema_look *at, const struct schema_rule *rule, const char *what)
{
    struct buf *why = at->run->why;

    if (!why || at->run->quiet || at->run->over)
        return false;
    at->run->why = NULL; /* only the first error is reported */
    print_place(why, at->spot);
    buf_str(why, at->spot ? ": " : "");
    if (what) {
        buf_str(why, what);
        return false;
    }
    print_brief(why, at->value);
    buf_printf(why, " does not fit \"%s\": ", rule->keyword->name);
    print_brief(why, rule->value);
    return false;
}

static bool is_over(struct schema_look *at)
{
    struct schema_run *run = at->run;

    if (!run->over && run->depth <= JSON_SCHEMA_DEPTH && ++run->steps <= JSON_SCHEMA_STEPS)
        return false;
    run->quiet = 0;
    schema_fault(at, NULL, "the schema takes too long on it, or goes too deep");
    run->over = true;
    return true;
}

static bool fits_node(struct schema_look *at)
{
    unsigned type = SCHEMA_TYPE(json_typeof(at->value));

    if (is_over(at))
        return false;
    at->run->depth++;
    bool ret = true;

    for (size_t i = 0; ret && i < at->node->rules_n; i++) {
        const struct schema_rule *rule = &at->node->rules[i];

        if (rule->keyword->types & type)
            ret = rule->keyword->fits(at, rule) && !at->run->over;
    }
    at->run->depth--;
    return ret;
}

/* Validates at->value against `schema`. Overwrites at->node. */
static bool look(struct schema_look *at, const json_t *schema)
{
    const struct schema_scope *up = at->scope;
    struct schema_scope scope = {.up = up};

    if (!json_is_object(schema))
        return json_is_true(schema) || schema_fault(at, NULL, "nothing is allowed here");
    at->node = schema_node(at->run->schema, schema);
    scope.base = at->node->base;
    if (!up || up->base != scope.base)
        at->scope = &scope;
    bool fits = fits_node(at);

    at->scope = up;
    return fits;
}

static size_t members(const json_t *value)
{
    return json_array_size(value) + json_object_size(value);
}

bool schema_here(struct schema_look *at, const json_t *schema)
{
    struct schema_look next = *at;
    size_t n = at->seen ? members(at->value) : 0;

    next.seen = n ? mem_alloc(n) : NULL;
    bool ret = look(&next, schema);

    for (size_t i = 0; ret && i < n; i++)
        at->seen[i] |= next.seen[i];
    mem_free(next.seen);
    return ret;
}

bool schema_below(struct schema_look *at, const json_t *schema, const json_t *value,
                  const char *key, size_t index)
{
    struct schema_spot spot = {.up = at->spot, .key = key, .index = index};
    struct schema_look next = {
        .run = at->run, .node = at->node, .value = value, .spot = &spot, .scope = at->scope};

    if (at->run->schema->tracks && members(value))
        next.seen = mem_alloc(members(value));
    bool ret = look(&next, schema);

    mem_free(next.seen);
    if (ret && at->seen)
        at->seen[index] = 1;
    return ret;
}

bool schema_part_takes(const struct json_schema *s, const json_t *part, const json_t *value,
                       struct buf *why)
{
    struct schema_run run = {.schema = s, .why = why};
    struct schema_look at = {.run = &run, .value = value};

    if (s->tracks && members(value))
        at.seen = mem_alloc(members(value));
    bool ret = look(&at, part);

    mem_free(at.seen);
    return ret;
}

bool json_schema_takes(const struct json_schema *s, const json_t *value, struct buf *why)
{
    return schema_part_takes(s, s->all, value, why);
}
