#include "addons/bus/rpc/call_cache.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "lib/jsonschema/json_exact.h"

#include <string.h>

struct entry {
    struct bytes key, result;
    uint64_t cost; /* in microseconds per KiB */
    uint64_t priority, last_use;
    TREE_ENTRY(entry) by_key, by_priority;
};

static int compare_keys(const struct entry *a, const struct entry *b)
{
    return bytes_compare(a->key, b->key);
}

static int compare_priorities(const struct entry *a, const struct entry *b)
{
    if (a->priority != b->priority)
        return a->priority < b->priority ? -1 : 1;
    return a->last_use < b->last_use ? -1 : a->last_use > b->last_use;
}

TREE_DEFINE(entry_tree, entry, by_key, compare_keys)
TREE_DEFINE(eviction_queue, entry, by_priority, compare_priorities)

struct call_cache {
    struct entry_tree all;
    struct eviction_queue queue;
    uint64_t evicted_priority, uses;
    size_t used, capacity;
    struct buf key; /* The key of the last lookup. */
};

struct call_cache *call_cache_new(size_t bytes)
{
    struct call_cache *c = mem_alloc(sizeof(*c));

    c->capacity = bytes;
    return c;
}

static void enqueue_entry(struct call_cache *c, struct entry *e)
{
    e->priority = c->evicted_priority + e->cost;
    e->last_use = ++c->uses;
    TREE_INSERT(eviction_queue, &c->queue, e);
}

static void remove_entry(struct call_cache *c, struct entry *e)
{
    TREE_REMOVE(eviction_queue, &c->queue, e);
    TREE_REMOVE(entry_tree, &c->all, e);
    c->used -= sizeof(*e) + e->key.len + e->result.len;
    mem_free(e);
}

static void evict_entry(struct call_cache *c)
{
    struct entry *e = TREE_FIRST(eviction_queue, &c->queue);

    c->evicted_priority = e->priority;
    remove_entry(c, e);
}

void call_cache_free(struct call_cache *c)
{
    if (!c)
        return;
    call_cache_retain(c, &(struct function_book){0});
    buf_deinit(&c->key);
    mem_free(c);
}

static struct bytes start_key(struct buf *out, const struct function_spec *f)
{
    buf_reset(out);
    buf_printf(out, BYTES_FMT "@" BYTES_FMT " ", BYTES_ARG(f->name), BYTES_ARG(f->version));
    return buf_bytes(out);
}

void call_key_print(struct buf *out, struct call_key key)
{
    start_key(out, key.function);
    if (key.arguments)
        json_exact_write(out, key.arguments, JSON_SORT_KEYS | JSON_COMPACT);
    else
        buf_append(out, key.binary.data, key.binary.len);
}

static struct entry *find_entry(struct call_cache *c, struct call_key key)
{
    call_key_print(&c->key, key);
    return TREE_FIND(entry_tree, &c->all, &(struct entry){.key = buf_bytes(&c->key)});
}

bool call_cache_get(struct call_cache *c, struct call_key key, struct bytes *ret)
{
    struct entry *e = find_entry(c, key);

    if (!e)
        return false;
    TREE_REMOVE(eviction_queue, &c->queue, e);
    enqueue_entry(c, e);
    *ret = e->result;
    return true;
}

void call_cache_put(struct call_cache *c, struct call_key key, struct bytes result,
                    kith_time cost_us)
{
    struct entry *e = find_entry(c, key);
    size_t size = sizeof(*e) + c->key.len + result.len;

    if (e)
        remove_entry(c, e);
    if (size > c->capacity)
        return;
    while (c->used + size > c->capacity)
        evict_entry(c);
    e = mem_alloc(size);
    uint8_t *data = (uint8_t *)(e + 1);

    memcpy(data, c->key.data, c->key.len);
    if (result.len)
        memcpy(data + c->key.len, result.data, result.len);
    e->key = bytes_of(data, c->key.len);
    e->result = bytes_of(data + c->key.len, result.len);
    e->cost = 1 + (uint64_t)cost_us * 1024 / size; /* never 0, or costly results would not age */
    TREE_INSERT(entry_tree, &c->all, e);
    enqueue_entry(c, e);
    c->used += size;
}

void call_cache_retain(struct call_cache *c, const struct function_book *b)
{
    struct entry *e, *next;
    struct bytes kept = {
        0}; /* The results of a version are adjacent, so it is looked up only once. */

    TREE_FOREACH_SAFE(e, entry_tree, &c->all, next)
    {
        bool known = kept.len && bytes_starts(e->key, kept);

        for (size_t i = 0; i < b->count && !known; i++) {
            kept = start_key(&c->key, &b->all[i]->spec);
            known = bytes_starts(e->key, kept);
        }
        if (!known)
            remove_entry(c, e);
    }
}
