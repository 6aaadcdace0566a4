/* Compiles a schema into nodes, and validates values against them. */
#include "lib/jsonschema/json_schema.h"

#include "lib/base/mem.h"
#include "lib/jsonschema/schema_parts.h"

#include <stdlib.h>
#include <string.h>

#define EXCERPT_MAX 60 /* maximum bytes of a value in an error message */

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

const struct regex *schema_find_pattern(const struct json_schema *s, struct bytes text)
{
    return TREE_FIND(regex_tree, (struct regex_tree *)(uintptr_t)&s->patterns,
                     &(struct schema_regex){.text = text})
        ->pattern;
}

/* ---- compilation ---- */

static bool is_in_draft(const struct schema_keyword *k, enum json_schema_draft draft)
{
    return k->draft == ANY_DRAFT || (k->draft == ONLY_7) == (draft == JSON_SCHEMA_DRAFT_7);
}

/* Calls `each` for every subschema in a keyword's value. */
static bool for_each_subschema(struct json_schema *s, const struct schema_keyword *k,
                               const json_t *value, const struct schema_node *node, struct buf *why,
                               bool (*each)(struct json_schema *s, const json_t *schema,
                                            const struct schema_node *node, const char *pointer,
                                            struct buf *why))
{
    const char *pointer = k->name, *key;
    json_t *schema;

    if ((k->contents & INSIDE_LIST) && json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            if (!each(s, json_array_get(value, i), node,
                      arena_printf(&s->mem, "%s/%zu", pointer, i), why))
                return false;
        }
    } else if ((k->contents & INSIDE_MAP) && json_is_object(value)) {
        json_object_foreach((json_t *)(uintptr_t)value, key, schema)
        {
            if (!each(s, schema, node, arena_printf(&s->mem, "%s/%s", pointer, key), why))
                return false;
        }
    } else if (k->contents & INSIDE_ONE) {
        return each(s, value, node, pointer, why);
    }
    return true;
}

static bool add_subschema(struct json_schema *s, const json_t *schema,
                          const struct schema_node *node, const char *pointer, struct buf *why)
{
    return !json_is_object(schema) ||
           schema_add(s, schema, node->base, arena_printf(&s->mem, "%s/%s", node->pointer, pointer),
                      why);
}

bool schema_add(struct json_schema *s, const json_t *json, const char *base, const char *pointer,
                struct buf *why)
{
    struct schema_node *node = arena_alloc(&s->mem, sizeof(*node));

    if (++s->nodes_n > JSON_SCHEMA_NODES) {
        buf_printf(why, "it has more than %u parts", JSON_SCHEMA_NODES);
        return false;
    }
    *node = (struct schema_node){.json = json,
                                 .base = schema_base_uri(s, json, base),
                                 .pointer = arena_str(&s->mem, bytes_str(pointer))};
    if (TREE_INSERT(node_by_json, &s->nodes, node))
        return true; /* already added through a reference */
    *s->last = node;
    s->last = &node->next;
    schema_register_names(s, node);
    for (const struct schema_keyword *k = schema_keywords; k->name; k++) {
        const json_t *value = json_object_get(json, k->name);

        if (value && is_in_draft(k, s->draft) &&
            !for_each_subschema(s, k, value, node, why, add_subschema))
            return false;
    }
    return true;
}

static bool add_pattern(struct json_schema *s, const struct schema_node *node, struct bytes text,
                        struct buf *why)
{
    struct schema_regex key = {.text = text}, *r;
    struct buf error = {0};

    if (TREE_FIND(regex_tree, &s->patterns, &key))
        return true;
    key.pattern = regex_javascript_new(text, &error);
    if (!key.pattern)
        buf_printf(why, "#%s: the pattern \"" BYTES_FMT "\": %s", node->pointer, BYTES_ARG(text),
                   buf_cstr(&error));
    buf_deinit(&error);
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
    if (rule->keyword->contents & INSIDE_PATTERNS) {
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
    bool ref_only = s->draft == JSON_SCHEMA_DRAFT_7 && json_object_get(node->json, "$ref");

    node->rules = arena_array(&s->mem, json_object_size(node->json) + 1, sizeof(*node->rules));
    for (const struct schema_keyword *k = schema_keywords; k->name; k++) {
        struct schema_rule *rule = &node->rules[node->rules_n];
        bool refers = k->contents & INSIDE_REFERENCE;

        *rule = (struct schema_rule){.keyword = k, .value = json_object_get(node->json, k->name)};
        if (!rule->value || !k->check || !is_in_draft(k, s->draft) || (ref_only && !refers))
            continue;
        s->tracks_evaluated = s->tracks_evaluated || strncmp(k->name, "unevaluated", 11) == 0;
        if (!add_patterns(s, node, rule, why) || (refers && !schema_resolve(s, node, rule, why)))
            return false;
        node->rules_n++;
    }
    return true;
}

/* ---- cycle detection ---- */

static bool check_cycles(struct json_schema *s, struct schema_node *node, struct buf *why);

static bool check_subschema_cycles(struct json_schema *s, const json_t *schema,
                                   const struct schema_node *node, const char *pointer,
                                   struct buf *why)
{
    (void)node;
    (void)pointer;
    return !json_is_object(schema) || check_cycles(s, schema_node(s, schema), why);
}

/* Depth-first search. Returns false if the subschemas that apply to the same value form a cycle or nest too deeply. */
static bool check_cycles(struct json_schema *s, struct schema_node *node, struct buf *why)
{
    if (node->walk == SCHEMA_VISITING)
        buf_printf(why, "#%s: it refers to itself endlessly for the same value", node->pointer);
    else if (node->walk == SCHEMA_UNVISITED && s->dfs_depth == JSON_SCHEMA_DEPTH)
        buf_printf(why, "#%s: more than %u schemas of one value lead there", node->pointer,
                   JSON_SCHEMA_DEPTH);
    if (node->walk != SCHEMA_UNVISITED || s->dfs_depth == JSON_SCHEMA_DEPTH)
        return node->walk == SCHEMA_VISITED;
    node->walk = SCHEMA_VISITING;
    s->dfs_depth++;
    for (size_t i = 0; i < node->rules_n; i++) {
        const struct schema_rule *r = &node->rules[i];

        if (r->target && !check_subschema_cycles(s, r->target, node, "", why))
            return false;
        if ((r->keyword->contents & INSIDE_IN_PLACE) &&
            !for_each_subschema(s, r->keyword, r->value, node, why, check_subschema_cycles))
            return false;
    }
    node->walk = SCHEMA_VISITED;
    s->dfs_depth--;
    return true;
}

static struct json_schema *compile_schema(const json_t *schema, enum json_schema_draft draft,
                                          const struct json_schema *validator, struct buf *why)
{
    struct json_schema *s = mem_alloc(sizeof(*s));
    bool ok = true;

    *s = (struct json_schema){
        .root = json_deep_copy(schema), .draft = draft, .validator = validator};
    s->last = &s->first;
    if (json_is_object(schema))
        ok = schema_add(s, s->root, "", "", why);
    schema_register_root(s, s->root, "");
    for (struct schema_node *n = s->first; ok && n; n = n->next)
        ok = read_rules(s, n, why);
    s->validator = NULL;
    for (struct schema_node *n = s->first; ok && n; n = n->next)
        ok = check_cycles(s, n, why);
    if (ok)
        return s;
    json_schema_free(s);
    return NULL;
}

struct json_schema *json_schema_new(const json_t *schema, enum json_schema_draft draft,
                                    struct buf *why)
{
    const char *uri = json_string_value(json_object_get(schema, "$schema"));

    if (uri && !schema_meta_draft(&draft, uri)) {
        buf_printf(why, "$schema \"%s\" is not supported: use draft 7 or 2020-12", uri);
        return NULL;
    }
    json_t *text = json_loads(schema_meta_text(draft), 0, NULL);
    struct json_schema *meta = compile_schema(text, draft, /* validator= */ NULL, why);
    bool ok = meta && json_schema_accepts(meta, schema, why);
    struct json_schema *ret = ok ? compile_schema(schema, draft, meta, why) : NULL;

    json_decref(text);
    json_schema_free(meta);
    return ret;
}

void json_schema_free(struct json_schema *s)
{
    struct schema_regex *r;

    if (!s)
        return;
    TREE_FOREACH (r, regex_tree, &s->patterns)
        regex_javascript_free(r->pattern);
    arena_deinit(&s->mem);
    json_decref(s->root);
    json_decref(s->meta[0]);
    json_decref(s->meta[1]);
    mem_free(s);
}

/* ---- validation ---- */

static void print_path(struct buf *out, const struct schema_path *path)
{
    if (!path)
        return;
    print_path(out, path->parent);
    if (path->key)
        buf_printf(out, "/%s", path->key);
    else
        buf_printf(out, "/%zu", path->index);
}

static void print_excerpt(struct buf *out, const json_t *value)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    size_t len = text ? strlen(text) : 0, keep = len > EXCERPT_MAX ? EXCERPT_MAX : len;

    while (keep && keep < len && (text[keep] & 0xc0) == 0x80)
        keep--; /* do not split a UTF-8 sequence */
    buf_append(out, text, keep);
    buf_str(out, keep < len ? "..." : "");
    free(text);
}

bool schema_report_error(struct schema_cursor *cur, const struct schema_rule *rule,
                         const char *what)
{
    struct buf *why = cur->run->why;

    if (!why || cur->run->quiet || cur->run->aborted)
        return false;
    cur->run->why = NULL; /* only the first error is reported */
    print_path(why, cur->path);
    buf_str(why, cur->path ? ": " : "");
    if (what) {
        buf_str(why, what);
        return false;
    }
    print_excerpt(why, cur->value);
    buf_printf(why, " does not fit \"%s\": ", rule->keyword->name);
    print_excerpt(why, rule->value);
    return false;
}

static bool exceeds_budget(struct schema_cursor *cur)
{
    struct schema_run *run = cur->run;

    if (!run->aborted && run->depth <= JSON_SCHEMA_DEPTH && ++run->steps <= JSON_SCHEMA_STEPS)
        return false;
    run->quiet = 0;
    schema_report_error(cur, NULL, "the schema takes too long on it, or goes too deep");
    run->aborted = true;
    return true;
}

static bool validate_node(struct schema_cursor *cur)
{
    unsigned type = SCHEMA_TYPE(json_typeof(cur->value));

    if (exceeds_budget(cur))
        return false;
    cur->run->depth++;
    bool ret = true;

    for (size_t i = 0; ret && i < cur->node->rules_n; i++) {
        const struct schema_rule *rule = &cur->node->rules[i];

        if (rule->keyword->types & type)
            ret = rule->keyword->check(cur, rule) && !cur->run->aborted;
    }
    cur->run->depth--;
    return ret;
}

/* Validates cur->value against `schema`. Overwrites cur->node. */
static bool validate_against(struct schema_cursor *cur, const json_t *schema)
{
    const struct schema_scope *outer = cur->scope;
    struct schema_scope scope = {.parent = outer};

    if (!json_is_object(schema))
        return json_is_true(schema) || schema_report_error(cur, NULL, "nothing is allowed here");
    cur->node = schema_node(cur->run->schema, schema);
    scope.base = cur->node->base;
    if (!outer || outer->base != scope.base)
        cur->scope = &scope;
    bool valid = validate_node(cur);

    cur->scope = outer;
    return valid;
}

static size_t member_count(const json_t *value)
{
    return json_array_size(value) + json_object_size(value);
}

bool schema_check_value(struct schema_cursor *cur, const json_t *schema)
{
    struct schema_cursor next = *cur;
    size_t n = cur->seen ? member_count(cur->value) : 0;

    next.seen = n ? mem_alloc(n) : NULL;
    bool ret = validate_against(&next, schema);

    for (size_t i = 0; ret && i < n; i++)
        cur->seen[i] |= next.seen[i];
    mem_free(next.seen);
    return ret;
}

bool schema_check_member(struct schema_cursor *cur, const json_t *schema, const json_t *value,
                         const char *key, size_t index)
{
    struct schema_path path = {.parent = cur->path, .key = key, .index = index};
    struct schema_cursor next = {
        .run = cur->run, .node = cur->node, .value = value, .path = &path, .scope = cur->scope};

    if (cur->run->schema->tracks_evaluated && member_count(value))
        next.seen = mem_alloc(member_count(value));
    bool ret = validate_against(&next, schema);

    mem_free(next.seen);
    if (ret && cur->seen)
        cur->seen[index] = 1;
    return ret;
}

bool schema_part_accepts(const struct json_schema *s, const json_t *part, const json_t *value,
                         struct buf *why)
{
    struct schema_run run = {.schema = s, .why = why};
    struct schema_cursor cur = {.run = &run, .value = value};

    if (s->tracks_evaluated && member_count(value))
        cur.seen = mem_alloc(member_count(value));
    bool ret = validate_against(&cur, part);

    mem_free(cur.seen);
    return ret;
}

bool json_schema_accepts(const struct json_schema *s, const json_t *value, struct buf *why)
{
    return schema_part_accepts(s, s->root, value, why);
}
