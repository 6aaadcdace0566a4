#include "api/http/cache.h"

/* FNV-1a takes about a dozen nanoseconds here, and a deliberate collision only causes cache misses. */
unsigned cache_slot_of(struct bytes target)
{
    uint32_t h = 2166136261u;

    for (size_t i = 0; i < target.len; i++)
        h = (h ^ target.data[i]) * 16777619u;
    return (h ^ h >> 16) % CACHE_SLOTS;
}

void cache_deinit(struct cache *c)
{
    for (unsigned i = 0; i < CACHE_SLOTS; i++) {
        buf_deinit(&c->entries[i].target);
        buf_deinit(&c->entries[i].body);
    }
    c->bytes = 0;
}

const struct cache_entry *cache_find(const struct cache *c, struct bytes target, uint64_t index)
{
    const struct cache_entry *e = &c->entries[cache_slot_of(target)];

    return e->index == index && e->target.len && bytes_equal(buf_bytes(&e->target), target) ? e
                                                                                            : NULL;
}

void cache_put(struct cache *c, struct bytes target, uint64_t index, const char *type,
               struct bytes body)
{
    struct cache_entry *e = &c->entries[cache_slot_of(target)];

    if (body.len > CACHE_BYTES_MAX)
        return;
    if (c->bytes - e->body.len + body.len > CACHE_BYTES_MAX)
        cache_deinit(c);
    c->bytes += body.len - e->body.len;
    buf_reset(&e->target);
    buf_append(&e->target, target.data, target.len);
    buf_deinit(&e->body); /* free it, because spare capacity is not counted in c->bytes */
    buf_append(&e->body, body.data, body.len);
    e->index = index;
    e->type = type;
}
