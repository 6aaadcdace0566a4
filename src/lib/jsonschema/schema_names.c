/* URIs, names and references (RFC 3986, 5.2; RFC 6901). */
#include "lib/base/ascii.h"
#include "lib/jsonschema/schema_parts.h"

#include <stdlib.h>
#include <string.h>

static int compare_names(const struct schema_name *a, const struct schema_name *b)
{
    return strcmp(a->name, b->name);
}

TREE_FUNCTIONS(name_tree, schema_name, by_name, compare_names)

/* ---- URIs ---- */

/* Returns the length of the scheme with its colon, or 0 if there is none. */
static size_t scheme_len(const char *uri)
{
    size_t len = strcspn(uri, ":/?#");

    return len && uri[len] == ':' ? len + 1 : 0;
}

/* Returns the offset of the path. */
static size_t path_offset(const char *uri)
{
    size_t at = scheme_len(uri);

    return strncmp(uri + at, "//", 2) == 0 ? at + 2 + strcspn(uri + at + 2, "/?#") : at;
}

/* Removes "./" and "../" from a path, in place. */
static void remove_dots(char *path)
{
    char *out = path, *at = path;

    while (*at) {
        size_t len = strcspn(at, "/");
        bool up = len == 2 && at[0] == '.' && at[1] == '.', stay = len == 1 && at[0] == '.';

        if (up && out > path + 1) {
            for (out--; out > path && out[-1] != '/';)
                out--;
        } else if (!up && !stay) {
            memmove(out, at, len + (at[len] == '/'));
            out += len + (at[len] == '/');
        }
        at += len + (at[len] == '/');
    }
    *out = 0;
}

/* Resolves a reference against a base URI. Neither may have a fragment. */
static char *resolve_uri(struct arena *mem, const char *base, struct bytes ref)
{
    char *ref_text = arena_str(mem, ref);
    size_t path = path_offset(base), keep = path;

    if (!ref.len)
        return arena_str(mem, bytes_str(base));
    if (scheme_len(ref_text))
        return ref_text;
    if (strncmp(ref_text, "//", 2) == 0) {
        keep = scheme_len(base);
    } else if (*ref_text != '/') {
        size_t query = strcspn(base + path, "?");

        for (size_t i = 0; i < query; i++) {
            if (base[path + i] == '/')
                keep = path + i + 1;
        }
    }
    char *ret = arena_printf(mem, "%.*s%s", (int)keep, base, ref_text);
    char *from = ret + path_offset(ret);

    remove_dots(*from == '/' ? from + 1 : from);
    return ret;
}

/* ---- names ---- */

static bool is_draft_7(const struct json_schema *s)
{
    return s->draft == JSON_SCHEMA_DRAFT_7;
}

static const char *id_of(const struct json_schema *s, const json_t *json)
{
    /* Draft 7 ignores the siblings of $ref. */
    if (is_draft_7(s) && json_object_get(json, "$ref"))
        return NULL;
    return json_string_value(json_object_get(json, "$id"));
}

const char *schema_base_uri(struct json_schema *s, const json_t *json, const char *base)
{
    const char *id = id_of(s, json);

    return id && *id != '#' ? resolve_uri(&s->mem, base, bytes_of(id, strcspn(id, "#"))) : base;
}

static const struct schema_name *find_name(const struct json_schema *s, const char *name)
{
    return TREE_FIND(name_tree, (struct name_tree *)(uintptr_t)&s->names,
                     &(struct schema_name){.name = name});
}

static void add_name(struct json_schema *s, const char *base, const char *anchor,
                     const json_t *json, const struct schema_node *node, bool dynamic)
{
    struct schema_name *n = arena_alloc(&s->mem, sizeof(*n));

    *n = (struct schema_name){.name = arena_printf(&s->mem, "%s#%s", base, anchor),
                              .json = json,
                              .node = node,
                              .dynamic = dynamic};
    TREE_INSERT(name_tree, &s->names, n);
}

void schema_register_root(struct json_schema *s, const json_t *json, const char *base)
{
    add_name(s, base, "", json, schema_node(s, json), false);
}

void schema_register_names(struct json_schema *s, const struct schema_node *node)
{
    const char *id = id_of(s, node->json);

    if (id && *id != '#')
        schema_register_root(s, node->json, node->base);
    if (id && *id == '#' && is_draft_7(s))
        add_name(s, node->base, id + 1, node->json, node, false);
    if (is_draft_7(s))
        return;
    const char *anchor = json_string_value(json_object_get(node->json, "$anchor"));
    const char *dynamic = json_string_value(json_object_get(node->json, "$dynamicAnchor"));

    if (dynamic)
        add_name(s, node->base, dynamic, node->json, node, true);
    if (anchor)
        add_name(s, node->base, anchor, node->json, node, false);
}

const json_t *schema_find_dynamic(const struct json_schema *s, const char *base, const char *name)
{
    struct buf key = {0};

    buf_printf(&key, "%s#%s", base, name);
    const struct schema_name *found = find_name(s, buf_cstr(&key));

    buf_deinit(&key);
    return found && found->dynamic ? found->json : NULL;
}

/* ---- references ---- */

/* Decodes in place: %25 becomes '%'. */
static void percent_decode(char *text)
{
    char *out = text;

    for (; *text; text++) {
        bool coded = *text == '%' && ascii_hex_value(text[1]) >= 0 && ascii_hex_value(text[2]) >= 0;

        *out++ = coded ? (char)(ascii_hex_value(text[1]) * 16 + ascii_hex_value(text[2])) : *text;
        text += coded ? 2 : 0;
    }
    *out = 0;
}

/* Decodes in place: ~1 becomes '/', and ~0 becomes '~'. */
static void unescape_pointer(char *key)
{
    char *out = key;

    for (; *key; key++) {
        bool coded = *key == '~' && (key[1] == '0' || key[1] == '1');

        *out++ = coded ? (key[1] == '0' ? '~' : '/') : *key;
        key += coded;
    }
    *out = 0;
}

static const json_t *follow_segment(const json_t *json, char *key)
{
    char *end;

    unescape_pointer(key);
    if (!json_is_array(json))
        return json_object_get(json, key);
    unsigned long at = strtoul(key, &end, 10);

    return *end || !*key ? NULL : json_array_get(json, at);
}

/* Adds a target outside the known subschemas, which the validation of the root did not cover. */
static bool add_target(struct json_schema *s, const json_t *json, const char *base,
                       const char *location, struct buf *why)
{
    struct buf error = {0};
    bool valid = !s->validator || json_schema_accepts(s->validator, json, &error);

    if (!valid)
        buf_printf(why, "#%s%s", location, buf_cstr(&error));
    buf_deinit(&error);
    return valid && schema_add(s, json, base, location, why);
}

/* Follows a JSON pointer. The target may be outside the known subschemas, and then gets a node now. */
static const json_t *follow_pointer(struct json_schema *s, const struct schema_name *resource,
                                    char *pointer, struct buf *why)
{
    const json_t *json = resource->json;
    const char *base = resource->node ? resource->node->base : "";
    const char *location =
        arena_printf(&s->mem, "%s%s", resource->node ? resource->node->pointer : "", pointer);

    for (char *key = pointer + 1; json && key;) {
        char *slash = strchr(key, '/');

        if (slash)
            *slash = 0;
        json = follow_segment(json, key);
        base = json_is_object(json) ? schema_base_uri(s, json, base) : base;
        key = slash ? slash + 1 : NULL;
    }
    if (json && json_is_object(json) && !schema_node(s, json) &&
        !add_target(s, json, base, location, why))
        return NULL;
    return json_is_object(json) || json_is_boolean(json) ? json : NULL;
}

/* Loads a draft's meta-schema on the first reference to it. */
static bool add_meta(struct json_schema *s, const char *uri, struct buf *why)
{
    enum json_schema_draft draft;

    if (!schema_meta_draft(&draft, uri) || s->meta[draft])
        return false;
    s->meta[draft] = json_loads(schema_meta_text(draft), 0, NULL);
    return schema_add(s, s->meta[draft], "", uri, why);
}

bool schema_resolve(struct json_schema *s, const struct schema_node *from, struct schema_rule *rule,
                    struct buf *why)
{
    const char *text = json_string_value(rule->value);
    size_t before = strcspn(text, "#");
    const char *uri = resolve_uri(&s->mem, from->base, bytes_of(text, before));
    char *fragment = arena_str(&s->mem, bytes_str(text[before] ? text + before + 1 : ""));
    const struct schema_name *resource = find_name(s, arena_printf(&s->mem, "%s#", uri));

    if (!resource && add_meta(s, uri, why))
        resource = find_name(s, arena_printf(&s->mem, "%s#", uri));
    percent_decode(fragment);
    if (resource && *fragment == '/') {
        rule->target = follow_pointer(s, resource, fragment, why);
    } else {
        const struct schema_name *named =
            find_name(s, arena_printf(&s->mem, "%s#%s", uri, fragment));

        rule->target = named ? named->json : NULL;
        rule->dynamic = named && named->dynamic ? fragment : NULL;
    }
    if (!rule->target && !why->len)
        buf_printf(
            why,
            "#%s: %s \"%s\" cannot be resolved: nothing is fetched, so it must be in the schema",
            from->pointer, rule->keyword->name, text);
    return rule->target != NULL;
}
