#include "addons/bus/rpc/call_cache.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "lib/jsonschema/json_exact.h"

#include <string.h>

struct entry {
    struct bytes key, result;
    struct entry *older, *newer;
    TREE_ENTRY(entry) by_key;
};

static int compare_keys(const struct entry *a, const struct entry *b)
{
    return bytes_compare(a->key, b->key);
}

TREE_DEFINE(entry_tree, entry, by_key, compare_keys)

struct call_cache {
    struct entry_tree all;
    struct entry *oldest, *newest;
    size_t used, capacity;
    struct buf key; /* The key of the last lookup. */
};

struct call_cache *call_cache_new(size_t bytes)
{
    struct call_cache *c = mem_alloc(sizeof(*c));

    c->capacity = bytes;
    return c;
}

static size_t size_of(const struct entry *e)
{
    return sizeof(*e) + e->key.len + e->result.len;
}

static void lru_unlink(struct call_cache *c, struct entry *e)
{
    *(e->older ? &e->older->newer : &c->oldest) = e->newer;
    *(e->newer ? &e->newer->older : &c->newest) = e->older;
}

static void lru_append(struct call_cache *c, struct entry *e)
{
    e->older = c->newest;
    e->newer = NULL;
    *(c->newest ? &c->newest->newer : &c->oldest) = e;
    c->newest = e;
}

static void remove_entry(struct call_cache *c, struct entry *e)
{
    lru_unlink(c, e);
    TREE_REMOVE(entry_tree, &c->all, e);
    c->used -= size_of(e);
    mem_free(e);
}

void call_cache_free(struct call_cache *c)
{
    if (!c)
        return;
    while (c->oldest)
        remove_entry(c, c->oldest);
    buf_deinit(&c->key);
    mem_free(c);
}

static struct entry *find_entry(struct call_cache *c, const char *function, const char *version,
                                const json_t *arguments)
{
    buf_reset(&c->key);
    buf_printf(&c->key, "%s@%s ", function, version);
    json_exact_write(&c->key, arguments, JSON_SORT_KEYS | JSON_COMPACT);
    return TREE_FIND(entry_tree, &c->all, &(struct entry){.key = buf_bytes(&c->key)});
}

struct bytes call_cache_get(struct call_cache *c, const char *function, const char *version,
                            const json_t *arguments)
{
    struct entry *e = find_entry(c, function, version, arguments);

    if (!e)
        return (struct bytes){0};
    lru_unlink(c, e);
    lru_append(c, e);
    return e->result;
}

void call_cache_put(struct call_cache *c, const char *function, const char *version,
                    const json_t *arguments, struct bytes result)
{
    struct entry *e = find_entry(c, function, version, arguments);
    size_t size = sizeof(*e) + c->key.len + result.len;

    if (e)
        remove_entry(c, e);
    if (!result.len || size > c->capacity)
        return;
    while (c->used + size > c->capacity)
        remove_entry(c, c->oldest);
    e = mem_alloc(size);
    uint8_t *data = (uint8_t *)(e + 1);

    memcpy(data, c->key.data, c->key.len);
    memcpy(data + c->key.len, result.data, result.len);
    e->key = bytes_of(data, c->key.len);
    e->result = bytes_of(data + c->key.len, result.len);
    TREE_INSERT(entry_tree, &c->all, e);
    lru_append(c, e);
    c->used += size;
}
