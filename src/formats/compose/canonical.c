#include "formats/compose/canonical.h"

#include "formats/compose/scalars.h"
#include "formats/compose/short_syntax.h"
#include "lib/base/nearest.h"

#include <stdlib.h>
#include <string.h>

#define KEYS_MAX 128 /* in one table */

struct walk {
    struct compose_context *c;
    const char *directory;
    const struct compose_scope *scope;
};

static const char *absolute_path(const struct walk *w, const char *path)
{
    const char *home = *path == '~' ? interpolate_lookup(w->scope, "HOME") : NULL;

    if (strstr(path, "://") || strncmp(path, "git@", 4) == 0)
        return path;
    if (home)
        return scalars_join_path(w->c->mem, home, path + 1 + strspn(path + 1, "/"));
    return scalars_join_path(w->c->mem, w->directory, path);
}

static bool expect_value(const struct walk *w, const struct compose_key *key,
                         const struct tree *node, bool holds, const char *what)
{
    if (!holds)
        compose_error(w->c, node->at, "%s must be %s", key->name, what);
    return holds;
}

/* ---- scalars ---- */

static bool is_choice(const char *choices, const char *text)
{
    for (size_t len; *choices; choices += len + strspn(choices + len, ", ")) {
        len = strcspn(choices, ",");
        if (bytes_equal_str(bytes_of(choices, len), text))
            return true;
    }
    return false;
}

static void set_int(const struct walk *w, struct tree *node, int64_t value)
{
    node->kind = TREE_INT;
    node->text = arena_printf(w->c->mem, "%lld", (long long)value);
}

/* An unquoted 0440 was converted by the YAML parser; a quoted one is still octal. */
static bool read_mode(const struct tree *node, int64_t *ret)
{
    char *end;

    *ret = strtoll(node->text, &end, node->kind == TREE_INT ? 10 : 8);
    return *node->text && !*end && *ret >= 0 && *ret <= 07777;
}

static void convert_number(const struct walk *w, const struct compose_key *key, struct tree *node)
{
    const char *text = node->text;
    int64_t value = 0;

    if (key->type == COMPOSE_INT)
        expect_value(w, key, node, scalars_parse_int(text, &value), "an integer");
    else if (key->type == COMPOSE_BYTES)
        expect_value(w, key, node, scalars_parse_size(text, &value), "a size such as 512m or 2g");
    else if (key->type == COMPOSE_DURATION)
        expect_value(w, key, node, scalars_parse_duration(text, &value),
                     "a duration such as 30s or 1m30s");
    else
        expect_value(w, key, node, read_mode(node, &value), "a file mode such as 0440");
    set_int(w, node, value);
}

static void convert_scalar(const struct walk *w, const struct compose_key *key, struct tree *node)
{
    double real;
    bool flag;

    if (!expect_value(w, key, node, tree_is_scalar(node), "a single value"))
        return;
    switch (key->type) {
    case COMPOSE_TEXT:
        node->kind = TREE_TEXT;
        if (key->choices && !is_choice(key->choices, node->text))
            compose_error(w->c, node->at, "%s must be one of: %s", key->name, key->choices);
        break;
    case COMPOSE_PATH:
        node->kind = TREE_TEXT;
        node->text = absolute_path(w, node->text);
        break;
    case COMPOSE_BOOL:
        expect_value(w, key, node, scalars_parse_bool(node->text, &flag), "true or false");
        node->kind = TREE_BOOL;
        node->text = flag ? "true" : "false";
        break;
    case COMPOSE_FLOAT:
        if (!expect_value(w, key, node, scalars_parse_float(node->text, &real), "a number"))
            break;
        node->kind = TREE_FLOAT;
        node->text = scalars_float_text(w->c->mem, real);
        break;
    default:
        convert_number(w, key, node);
    }
}

/* ---- collections ---- */

static struct tree *convert_texts(const struct walk *w, const struct compose_key *key,
                                  struct tree *node)
{
    struct tree *list = node, *item;

    if (tree_is_scalar(node) && key->type == COMPOSE_COMMAND)
        return scalars_split_words(w->c, node);
    if (tree_is_scalar(node)) {
        list = tree_new(w->c, TREE_LIST, node->at);
        tree_append(w->c, list, tree_scalar(w->c, TREE_TEXT, node->text, node->at));
    }
    if (!expect_value(w, key, list, list->kind == TREE_LIST, "a string or a list of strings"))
        return list;
    TREE_EACH (item, list) {
        if (!expect_value(w, key, item, tree_is_scalar(item), "a list of strings"))
            continue;
        item->kind = TREE_TEXT;
        if (key->type == COMPOSE_PATHS)
            item->text = absolute_path(w, item->text);
    }
    return list;
}

static struct tree *pairs_from_list(const struct walk *w, const struct compose_key *key,
                                    const struct tree *list)
{
    struct tree *map = tree_new(w->c, TREE_MAP, list->at), *item;

    TREE_EACH (item, list) {
        size_t len = strcspn(item->text, "=");
        bool assigned = item->text[len] == '=';

        if (expect_value(w, key, item, len > 0, "a list of NAME=VALUE strings, or a mapping"))
            tree_set(w->c, map, arena_str(w->c->mem, bytes_of(item->text, len)),
                     tree_scalar(w->c, assigned ? TREE_TEXT : TREE_NULL,
                                 item->text + len + assigned, item->at));
    }
    return map;
}

static struct tree *convert_pairs(const struct walk *w, const struct compose_key *key,
                                  struct tree *node)
{
    struct tree *map = node->kind == TREE_LIST ? pairs_from_list(w, key, node) : node, *item;

    if (!expect_value(w, key, map, map->kind == TREE_MAP,
                      "a mapping, or a list of NAME=VALUE strings"))
        return map;
    TREE_EACH (item, map) {
        if (item->tag == TREE_RESET || !expect_value(w, key, item, item->kind < TREE_LIST,
                                                     "a mapping of names to single values"))
            continue;
        if (item->kind != TREE_NULL || key->type == COMPOSE_LABELS) {
            item->kind = TREE_TEXT;
        } else if (interpolate_lookup(w->scope, item->key)) {
            item->kind = TREE_TEXT;
            item->text = interpolate_lookup(w->scope, item->key);
        }
        if (key->syntax == SYNTAX_CONTEXTS && strncmp(item->text, "service:", 8) != 0)
            item->text = absolute_path(w, item->text);
    }
    return map;
}

static struct tree *convert_node(const struct walk *w, const struct compose_key *key,
                                 struct tree *node);

static void report_unknown(const struct walk *w, const struct compose_key *parent,
                           const struct tree *item)
{
    const char *names[KEYS_MAX + 1];
    size_t count = 0;

    for (; count < KEYS_MAX && parent->keys[count].name; count++)
        names[count] = parent->keys[count].name;
    names[count++] = "x-kith";
    const char *near = nearest_word(bytes_str(item->key), names, count);

    compose_error(w->c, item->key_at, "unknown key \"%s\" in %s%s%s%s", item->key, parent->name,
                  near ? "; did you mean " : "", near ? near : "", near ? "?" : "");
}

/* Unknown extensions are ignored, so a misspelt x-kith would silently lose settings such as the ingress name. */
static bool is_misspelt_extension(const char *key)
{
    return strcmp(key, "x-kith") != 0 &&
           nearest_word(bytes_str(key + strlen("x-")), (const char *[]){"kith"}, 1);
}

static void convert_object(const struct walk *w, const struct compose_key *key, struct tree *map)
{
    struct tree *item;

    if (map->tag == TREE_RESET || !expect_value(w, key, map, map->kind == TREE_MAP, "a mapping"))
        return;
    TREE_EACH (item, map) {
        const struct compose_key *sub = compose_key_find(key, item->key);

        if (!sub && !compose_key_is_extension(item->key))
            report_unknown(w, key, item);
        else if (!sub && is_misspelt_extension(item->key))
            compose_warn(w->c, item->key_at, "%s is ignored; did you mean x-kith?", item->key);
        if (!sub || item->tag == TREE_RESET || item->kind == TREE_NULL)
            continue;
        struct tree *value = convert_node(w, sub, short_syntax_expand(w->c, sub, map, item));

        value->tag = item->tag;
        value->key_at = item->key_at;
        tree_set(w->c, map, sub->name, value);
    }
    item = key->syntax == SYNTAX_VOLUME && tree_is(map, "type", "bind") ? tree_get(map, "source")
                                                                        : NULL;
    if (item && *item->text && *item->text != '/') {
        item->base = *item->text == '~' ? TREE_HOME : TREE_PROJECT;
        item->text = absolute_path(w, item->text);
    }
}

static void convert_members(const struct walk *w, const struct compose_key *key, struct tree *node)
{
    bool named = key->type == COMPOSE_NAMED;
    struct tree *item;

    if (!expect_value(w, key, node, node->kind == (named ? TREE_MAP : TREE_LIST),
                      named ? "a mapping" : "a list"))
        return;
    TREE_EACH (item, node) {
        if (key->syntax == SYNTAX_ULIMIT && tree_is_scalar(item))
            convert_scalar(w, &key->keys[0], item);
        else if (!named || item->kind != TREE_NULL)
            convert_object(w, key, item);
    }
}

static struct tree *convert_node(const struct walk *w, const struct compose_key *key,
                                 struct tree *node)
{
    switch (key->type) {
    case COMPOSE_TEXTS:
    case COMPOSE_PATHS:
    case COMPOSE_COMMAND:
        return convert_texts(w, key, node);
    case COMPOSE_ENVIRONMENT:
    case COMPOSE_LABELS:
        return convert_pairs(w, key, node);
    case COMPOSE_ANY:
        break;
    case COMPOSE_OBJECT:
        convert_object(w, key, node);
        break;
    case COMPOSE_OBJECTS:
    case COMPOSE_NAMED:
        convert_members(w, key, node);
        break;
    default:
        convert_scalar(w, key, node);
    }
    return node;
}

void canonical_convert(struct compose_context *c, struct tree *document, const char *directory,
                       const struct compose_scope *scope)
{
    struct walk w = {.c = c, .directory = directory, .scope = scope};

    convert_object(&w, &compose_file_key, document);
}
