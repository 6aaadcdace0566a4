#include "formats/compose/document.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define INDEX_MIN_CAPACITY 16u /* smaller maps are searched linearly */
#define WARNINGS_MAX_BYTES (64u << 10)

/* ---- errors and warnings ---- */

void compose_context_deinit(struct compose_context *c)
{
    buf_deinit(&c->errors);
    buf_deinit(&c->warnings);
}

/* Messages quote the user's text, which must not control the terminal. */
static void append_diagnostic(struct buf *out, struct compose_at at, bool quote,
                              struct buf *message)
{
    struct spec_errors one = {.count = 1};

    for (size_t i = 0; i < message->len; i++)
        message->data[i] = message->data[i] < 0x20 ? '?' : message->data[i];
    if (at.source) {
        one.file = at.source->path;
        one.text = quote ? at.source->text : (struct bytes){0};
        one.list[0] = (struct spec_error){.at = at.at, .message = buf_cstr(message)};
        spec_errors_print(&one, out);
    } else {
        buf_printf(out, "%s\n", buf_cstr(message));
    }
    buf_deinit(message);
}

/* Whether the lines from `start` on also occur before it. */
static bool is_repeated(const struct buf *text, size_t start)
{
    size_t len = text->len - start;

    for (size_t at = 0; at + len <= start; at++) {
        if ((!at || text->data[at - 1] == '\n') &&
            memcmp(text->data + at, text->data + start, len) == 0)
            return true;
    }
    return false;
}

/* A default or an anchor is checked for each service that uses it. Its error counts each time, and is shown once. */
void compose_error(struct compose_context *c, struct compose_at at, const char *format, ...)
{
    struct buf message = {0};
    va_list args;

    if (c->exhausted) /* the tree is incomplete, so further errors would mislead */
        return;
    if (++c->errors_n > SPEC_MAX_ERRORS) {
        if (c->errors_n == SPEC_MAX_ERRORS + 1)
            buf_str(&c->errors, "further errors are not shown\n");
        return;
    }
    va_start(args, format);
    buf_vprintf(&message, format, args);
    va_end(args);
    size_t start = c->errors.len;

    append_diagnostic(&c->errors, at, /* quote= */ true, &message);
    if (is_repeated(&c->errors, start))
        c->errors.len = start;
}

void compose_warn(struct compose_context *c, struct compose_at at, const char *format, ...)
{
    struct buf message = {0};
    va_list args;

    if (c->warnings.len > WARNINGS_MAX_BYTES)
        return;
    va_start(args, format);
    buf_vprintf(&message, format, args);
    va_end(args);
    append_diagnostic(&c->warnings, at, /* quote= */ false, &message);
    if (c->warnings.len > WARNINGS_MAX_BYTES)
        buf_str(&c->warnings, "further warnings are not shown\n");
}

bool compose_charge_text(struct compose_context *c, struct compose_at at, size_t text_bytes)
{
    size_t max_nodes = c->max_nodes ? c->max_nodes : COMPOSE_MAX_NODES;
    size_t max_text_bytes = c->max_text_bytes ? c->max_text_bytes : COMPOSE_MAX_TEXT_BYTES;

    c->text_bytes += text_bytes;
    if (c->nodes > max_nodes || c->text_bytes > max_text_bytes) {
        compose_error(c, at,
                      "the project expands to more than %zu values or %zu MiB: check its aliases, "
                      "variables, port ranges and `extends`",
                      max_nodes, max_text_bytes >> 20);
        c->exhausted = true;
    }
    return !c->exhausted;
}

/* ---- building ---- */

struct tree *tree_new(struct compose_context *c, enum tree_kind kind, struct compose_at at)
{
    struct tree *node = arena_alloc(c->mem, sizeof(*node));

    *node = (struct tree){.kind = kind, .text = "", .key = "", .at = at, .key_at = at};
    c->nodes++;
    (void)compose_charge_text(c, at, 0);
    return node;
}

struct tree *tree_scalar(struct compose_context *c, enum tree_kind kind, const char *text,
                         struct compose_at at)
{
    struct tree *node = tree_new(c, kind, at);

    node->text = text;
    return node;
}

/* Returns the index slot that holds `key`, or the free slot where it belongs. */
static uint32_t *find_index_slot(const struct tree *map, const char *key)
{
    uint32_t hash = 2166136261u, mask = 2 * map->capacity - 1; /* FNV-1a */

    for (const char *p = key; *p; p++)
        hash = (hash ^ (uint8_t)*p) * 16777619u;
    for (hash ^= hash >> 15;; hash++) {
        uint32_t *slot = &map->index[hash & mask];

        if (!*slot || strcmp(map->items[*slot - 1]->key, key) == 0)
            return slot;
    }
}

static void rebuild_index(struct tree *map)
{
    if (!map->index)
        return;
    memset(map->index, 0, (size_t)map->capacity * 2 * sizeof(*map->index));
    for (uint32_t i = 0; i < map->count; i++)
        *find_index_slot(map, map->items[i]->key) = i + 1;
}

void tree_append(struct compose_context *c, struct tree *list, struct tree *item)
{
    if (list->count == list->capacity) {
        list->capacity = list->capacity ? 2 * list->capacity : 4;
        struct tree **items = arena_array(c->mem, list->capacity, sizeof(struct tree *));

        for (uint32_t i = 0; i < list->count; i++)
            items[i] = list->items[i];
        list->items = items;
        if (list->kind == TREE_MAP && list->capacity >= INDEX_MIN_CAPACITY)
            list->index = arena_array(c->mem, (size_t)list->capacity * 2, sizeof(*list->index));
        rebuild_index(list);
    }
    list->items[list->count++] = item;
    if (list->index)
        *find_index_slot(list, item->key) = list->count;
}

static struct tree **find_item_ref(const struct tree *map, const char *key)
{
    if (!map || map->kind != TREE_MAP)
        return NULL;
    if (map->index) {
        uint32_t number = *find_index_slot(map, key);

        return number ? &map->items[number - 1] : NULL;
    }
    for (uint32_t i = 0; i < map->count; i++) {
        if (strcmp(map->items[i]->key, key) == 0)
            return &map->items[i];
    }
    return NULL;
}

struct tree *tree_set(struct compose_context *c, struct tree *map, const char *key,
                      struct tree *value)
{
    struct tree **ref = find_item_ref(map, key);

    assert(map->kind == TREE_MAP);
    value->key = key;
    if (ref)
        *ref = value;
    else
        tree_append(c, map, value);
    return value;
}

void tree_put(struct compose_context *c, struct tree *map, const char *key, enum tree_kind kind,
              const char *text)
{
    tree_set(c, map, key, tree_scalar(c, kind, text, map->at));
}

void tree_put_default(struct compose_context *c, struct tree *map, const char *key,
                      enum tree_kind kind, const char *text)
{
    if (!tree_is_scalar(tree_get(map, key)))
        tree_put(c, map, key, kind, text);
}

struct tree *tree_ensure(struct compose_context *c, struct tree *map, const char *key,
                         enum tree_kind kind)
{
    struct tree *value = tree_get(map, key);

    return value && value->kind == kind ? value : tree_set(c, map, key, tree_new(c, kind, map->at));
}

struct tree *tree_copy(struct compose_context *c, const struct tree *node)
{
    struct tree *copy = tree_scalar(c, node->kind, node->text, node->at);

    copy->tag = node->tag;
    copy->base = node->base;
    copy->key = node->key;
    copy->literal = node->literal;
    copy->key_literal = node->key_literal;
    copy->key_at = node->key_at;
    (void)compose_charge_text(c, node->at,
                              strlen(node->literal ? node->literal : node->text) +
                                  strlen(node->key_literal ? node->key_literal : node->key));
    for (uint32_t i = 0; i < node->count && !c->exhausted; i++)
        tree_append(c, copy, tree_copy(c, node->items[i]));
    return copy;
}

void tree_remove_resets(struct tree *node)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < node->count; i++) {
        if (node->items[i]->tag == TREE_RESET)
            continue;
        tree_remove_resets(node->items[i]);
        node->items[kept++] = node->items[i];
    }
    if (kept == node->count)
        return;
    node->count = kept;
    rebuild_index(node);
}

struct tree *tree_remove(struct tree *map, const char *key)
{
    struct tree **ref = find_item_ref(map, key);

    if (!ref)
        return NULL;
    struct tree *value = *ref;

    map->count--;
    memmove(ref, ref + 1, (size_t)(map->items + map->count - ref) * sizeof(struct tree *));
    rebuild_index(map);
    return value;
}

/* ---- reading ---- */

struct tree *tree_get(const struct tree *map, const char *key)
{
    struct tree **ref = find_item_ref(map, key);

    return ref ? *ref : NULL;
}

uint32_t tree_position(const struct tree *map, const char *key)
{
    struct tree **ref = find_item_ref(map, key);

    return ref ? (uint32_t)(ref - map->items) : tree_count(map);
}

struct tree *tree_find(const struct tree *map, const char *path)
{
    char key[32];
    size_t len = strcspn(path, ".");

    if (!path[len])
        return tree_get(map, path);
    assert(len < sizeof(key));
    memcpy(key, path, len);
    key[len] = '\0';
    return tree_find(tree_get(map, key), path + len + 1);
}

const char *tree_text(const struct tree *map, const char *path)
{
    const struct tree *node = tree_find(map, path);

    return node ? node->text : "";
}

bool tree_is(const struct tree *map, const char *path, const char *text)
{
    return strcmp(tree_text(map, path), text) == 0;
}

bool tree_is_true(const struct tree *map, const char *path)
{
    return tree_is(map, path, "true");
}

int64_t tree_int(const struct tree *map, const char *path, int64_t otherwise)
{
    const char *text = tree_text(map, path);

    return *text ? strtoll(text, NULL, 10) : otherwise;
}

uint32_t tree_count(const struct tree *node)
{
    return node ? node->count : 0;
}

bool tree_is_scalar(const struct tree *node)
{
    return node && node->kind != TREE_NULL && node->kind < TREE_LIST;
}

struct tree *tree_item(const struct tree *node, uint32_t i)
{
    return i < tree_count(node) ? node->items[i] : NULL;
}
