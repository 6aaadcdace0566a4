#include "formats/compose/parse.h"

#include "formats/compose/scalars.h"

#include <stdlib.h>
#include <string.h>
#include <yaml.h>

/* libyaml scans every open bracket for each token, so the cost is quadratic in the nesting depth. The deepest key of
 * the Compose specification has 9 levels in JSON. */
#define BRACKETS_MAX 12u

struct parser {
    struct compose_context *c;
    const struct compose_source *source;
    yaml_parser_t yaml;
    yaml_event_t event;
    struct tree *anchors; /* name -> a list with the node; empty while the node is being read */
    uint32_t brackets;    /* nesting depth of [ ] and { } */
    bool failed;
};

static struct compose_at position_of_mark(const struct parser *p, yaml_mark_t mark)
{
    return (struct compose_at){p->source, {(uint32_t)mark.line + 1, (uint32_t)mark.column + 1}};
}

/* libyaml does not name these characters, and notices a no-break space only on a later line. */
static bool report_wrong_space(struct parser *p, struct compose_at at)
{
    struct bytes text = p->source->text;
    uint32_t last = at.at.line;
    bool is_indentation = true;

    at.at = (struct spec_at){1, 1};
    for (size_t i = 0; i < text.len && at.at.line <= last; i++) {
        bool is_tab = text.data[i] == '\t' && is_indentation && at.at.line == last;
        bool is_no_break =
            bytes_starts(bytes_of(text.data + i, text.len - i), bytes_str("\xc2\xa0")) &&
            (is_indentation || text.data[i - 1] == ':') && at.at.line + 1 >= last;

        if (is_tab || is_no_break) {
            compose_error(p->c, at, "invalid YAML: replace this %s with spaces",
                          is_tab ? "tab" : "no-break space (U+00A0)");
            return true;
        }
        is_indentation = text.data[i] == '\n' || (is_indentation && text.data[i] == ' ');
        at.at = text.data[i] == '\n' ? (struct spec_at){at.at.line + 1, 1}
                                     : (struct spec_at){at.at.line, at.at.column + 1};
    }
    return false;
}

static void report_syntax(struct parser *p)
{
    const char *problem = p->yaml.problem ? p->yaml.problem : "invalid YAML";
    struct compose_at at = position_of_mark(p, p->yaml.problem_mark);

    if (p->yaml.error != YAML_READER_ERROR) {
        if (!report_wrong_space(p, at))
            compose_error(p->c, at, "invalid YAML: %s%s%s", problem, p->yaml.context ? " " : "",
                          p->yaml.context ? p->yaml.context : "");
        return;
    }
    at.at = (struct spec_at){1, 1};
    for (size_t i = 0; i < p->yaml.problem_offset && i < p->source->text.len; i++)
        at.at.line += p->source->text.data[i] == '\n';
    compose_error(p->c, at, "%s: save the file as UTF-8 text", problem);
}

static bool next_event(struct parser *p)
{
    yaml_event_delete(&p->event);
    if (p->failed || p->c->exhausted)
        return false;
    if (yaml_parser_parse(&p->yaml, &p->event))
        return true;
    report_syntax(p);
    p->failed = true;
    return false;
}

static struct tree *fail_parse(struct parser *p, struct compose_at at, const char *what,
                               const char *name)
{
    compose_error(p->c, at, "%s%s", what, name);
    p->failed = true;
    return NULL;
}

static bool is_one_of(const char *text, const char *a, const char *b, const char *c)
{
    return strcmp(text, a) == 0 || strcmp(text, b) == 0 || strcmp(text, c) == 0;
}

/* Infers the type of an unquoted scalar by the core schema of YAML 1.2. In addition, 017 is octal. */
static void resolve_plain(struct arena *mem, struct tree *node)
{
    const char *text = node->text;
    int64_t integer;
    double real;

    if (!*text || strcmp(text, "~") == 0 || is_one_of(text, "null", "Null", "NULL")) {
        node->kind = TREE_NULL;
        node->text = "";
    } else if (is_one_of(text, "true", "True", "TRUE")) {
        node->kind = TREE_BOOL;
        node->text = "true";
    } else if (is_one_of(text, "false", "False", "FALSE")) {
        node->kind = TREE_BOOL;
        node->text = "false";
    } else if (scalars_parse_int(text, &integer)) {
        node->kind = TREE_INT;
        node->text = arena_printf(mem, "%lld", (long long)integer);
    } else if (strlen(text) < 20 &&
               scalars_parse_float(text, &real)) { /* longer ones lose digits */
        node->kind = TREE_FLOAT;
        node->text = scalars_float_text(mem, real);
    }
    if (node->kind != TREE_TEXT && node->kind != TREE_NULL)
        node->literal = text;
}

static struct tree *read_scalar(struct parser *p, struct compose_at at)
{
    struct bytes value = bytes_of(p->event.data.scalar.value, p->event.data.scalar.length);
    const char *tag = (const char *)p->event.data.scalar.tag;
    struct tree *node = tree_scalar(p->c, TREE_TEXT, arena_str(p->c->mem, value), at);

    if (strlen(node->text) != value.len)
        return fail_parse(p, at, "a value cannot contain a NUL character", "");
    if (p->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
        (!tag || strcmp(tag, YAML_STR_TAG) != 0))
        resolve_plain(p->c->mem, node);
    return node;
}

static uint32_t height_of(const struct tree *node)
{
    uint32_t height = 0;

    for (uint32_t i = 0; i < node->count; i++) {
        uint32_t below = height_of(node->items[i]) + 1;

        height = below > height ? below : height;
    }
    return height;
}

static struct tree *read_alias(struct parser *p, struct compose_at at, uint32_t depth)
{
    const char *name = (const char *)p->event.data.alias.anchor;
    const struct tree *anchor = tree_get(p->anchors, name);

    if (!anchor)
        return fail_parse(p, at, "no anchor is defined before the alias *", name);
    if (!anchor->count)
        return fail_parse(p, at, "an anchor contains its own alias *", name);
    if (depth + height_of(anchor->items[0]) > COMPOSE_MAX_DEPTH)
        return fail_parse(
            p, at, "values are nested too deeply (the limit is 64 levels) by the alias *", name);
    return tree_copy(p->c, anchor->items[0]);
}

static struct tree *read_node(struct parser *p, uint32_t depth);

static struct tree *read_list(struct parser *p, struct compose_at at, uint32_t depth)
{
    struct tree *list = tree_new(p->c, TREE_LIST, at);

    while (next_event(p)) {
        if (p->event.type == YAML_SEQUENCE_END_EVENT)
            return list;
        struct tree *item = read_node(p, depth + 1);

        if (item)
            tree_append(p->c, list, item);
    }
    return NULL;
}

/* The map's own keys win, then those of the first merged map. */
static struct tree *apply_merge_key(struct parser *p, struct tree *map)
{
    struct tree *merged = tree_remove(map, "<<"), *item;

    for (uint32_t i = 0; merged && i < (merged->kind == TREE_LIST ? merged->count : 1); i++) {
        const struct tree *from = merged->kind == TREE_LIST ? merged->items[i] : merged;

        if (from->kind != TREE_MAP)
            return fail_parse(p, merged->key_at, "<< needs a mapping or a list of mappings", "");
        TREE_EACH (item, from) {
            if (!tree_get(map, item->key))
                tree_append(p->c, map, tree_copy(p->c, item));
        }
    }
    return map;
}

static struct tree *read_map(struct parser *p, struct compose_at at, uint32_t depth)
{
    struct tree *map = tree_new(p->c, TREE_MAP, at);

    while (next_event(p)) {
        if (p->event.type == YAML_MAPPING_END_EVENT)
            return apply_merge_key(p, map);
        const struct tree *key = read_node(p, depth + 1);
        struct tree *value = key && next_event(p) ? read_node(p, depth + 1) : NULL;

        if (!value)
            return NULL;
        if (!tree_is_scalar(key))
            return fail_parse(p, key->at, "a key must be a string", "");
        if (tree_get(map, key->text))
            return fail_parse(p, key->at, "duplicate key: ", key->text);
        value->key_at = key->at;
        value->key_literal = key->literal;
        tree_set(p->c, map, key->text, value);
    }
    return NULL;
}

static void properties_of(const yaml_event_t *e, const char **ret_anchor, const char **ret_tag)
{
    if (e->type == YAML_SCALAR_EVENT) {
        *ret_anchor = (const char *)e->data.scalar.anchor;
        *ret_tag = (const char *)e->data.scalar.tag;
    } else if (e->type == YAML_SEQUENCE_START_EVENT) {
        *ret_anchor = (const char *)e->data.sequence_start.anchor;
        *ret_tag = (const char *)e->data.sequence_start.tag;
    } else {
        *ret_anchor = (const char *)e->data.mapping_start.anchor;
        *ret_tag = (const char *)e->data.mapping_start.tag;
    }
}

static bool opens_bracket(const yaml_event_t *e)
{
    return e->type == YAML_SEQUENCE_START_EVENT
               ? e->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE
               : e->type == YAML_MAPPING_START_EVENT &&
                     e->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
}

static struct tree *read_node(struct parser *p, uint32_t depth)
{
    struct compose_at at = position_of_mark(p, p->event.start_mark);
    const char *name, *tag_name;
    enum tree_tag tag = TREE_MERGE;
    struct tree *anchor = NULL;
    bool bracket = opens_bracket(&p->event);

    if (bracket && p->brackets == BRACKETS_MAX)
        return fail_parse(p, at,
                          "values in [ ] or { } are nested too deeply: the limit is 12 levels", "");
    if (depth > COMPOSE_MAX_DEPTH)
        return fail_parse(p, at, "values are nested too deeply: the limit is 64 levels", "");
    if (p->event.type == YAML_ALIAS_EVENT)
        return read_alias(p, at, depth);
    properties_of(&p->event, &name, &tag_name);
    if (tag_name && strcmp(tag_name, "!reset") == 0)
        tag = TREE_RESET;
    else if (tag_name && strcmp(tag_name, "!override") == 0)
        tag = TREE_OVERRIDE;
    else if (tag_name && (tag_name[0] == '!' || strstr(tag_name, ":binary")))
        return fail_parse(p, at, "unsupported tag; quote a value that starts with `!`: ", tag_name);
    if (name)
        anchor = tree_set(p->c, p->anchors, arena_str(p->c->mem, bytes_str(name)),
                          tree_new(p->c, TREE_LIST, at));
    p->brackets += bracket;
    struct tree *node = p->event.type == YAML_SCALAR_EVENT           ? read_scalar(p, at)
                        : p->event.type == YAML_SEQUENCE_START_EVENT ? read_list(p, at, depth)
                                                                     : read_map(p, at, depth);

    p->brackets -= bracket;
    if (node)
        node->tag = tag;
    if (node && anchor)
        tree_append(p->c, anchor, node);
    return node;
}

struct tree *compose_parse(struct compose_context *c, const struct compose_source *source)
{
    struct compose_at file_at = {.source = source};
    struct parser p = {.c = c, .source = source, .anchors = tree_new(c, TREE_MAP, file_at)};
    struct tree *documents = tree_new(c, TREE_LIST, file_at);

    if (!yaml_parser_initialize(&p.yaml))
        abort(); /* out of memory, as in lib/base/mem.h */
    yaml_parser_set_input_string(
        &p.yaml, source->text.len ? source->text.data : (const uint8_t *)"", source->text.len);
    while (next_event(&p) && p.event.type != YAML_STREAM_END_EVENT) {
        if (p.event.type != YAML_DOCUMENT_START_EVENT || !next_event(&p))
            continue;
        struct tree *document = read_node(&p, 0);

        if (document && document->kind != TREE_NULL)
            tree_append(c, documents, document);
    }
    yaml_event_delete(&p.event);
    yaml_parser_delete(&p.yaml);
    return p.failed || c->exhausted ? NULL : documents;
}
