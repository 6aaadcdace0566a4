#include "core/gossip/load/host_map.h"

#include "core/state/hash.h"
#include "core/state/loads.h"
#include "lib/base/mem.h"

#include <stdlib.h>

void host_map_init(struct host_map *r)
{
    *r = (struct host_map){.stale = true};
}

void host_map_deinit(struct host_map *r)
{
    mem_free(r->current.keys);
    mem_free(r->previous.keys);
}

void host_map_invalidate(struct host_map *r)
{
    r->stale = true;
}

static int compare_keys(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Hashes the sorted keys in big-endian form, so that the digest is the same on every architecture. */
static uint32_t digest_of(const uint32_t *keys, size_t n)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < n; i++) {
        uint8_t at[] = {(uint8_t)(keys[i] >> 24), (uint8_t)(keys[i] >> 16), (uint8_t)(keys[i] >> 8),
                        (uint8_t)keys[i]};
        digest = digest * 31 + hash64(bytes_of(at, sizeof(at)));
    }
    return n == 0 ? 0 : (uint32_t)(digest | 1);
}

void host_map_refresh(struct host_map *r, const struct members *members)
{
    size_t n = 0, capacity = members_count(members);
    if (!r->stale)
        return;
    r->stale = false;
    uint32_t *keys = mem_alloc((capacity + 1) * sizeof(*keys));
    for (const struct member *m = members_first(members); m && n < capacity;
         m = members_next(members, m))
        keys[n++] = (uint32_t)(loads_host_key(&m->id) >> 16);
    qsort(keys, n, sizeof(*keys), compare_keys);
    uint32_t digest = digest_of(keys, n);
    if (digest == r->current.digest) {
        mem_free(keys);
        return;
    }
    mem_free(r->previous.keys);
    r->previous = r->current;
    r->current = (struct host_map_order){.keys = keys, .n = n, .digest = digest};
}

const struct host_map_order *host_map_find_order(const struct host_map *r, uint32_t digest)
{
    if (digest == 0)
        return NULL;
    if (digest == r->current.digest)
        return &r->current;
    return digest == r->previous.digest ? &r->previous : NULL;
}

size_t host_map_index(const struct host_map_order *order, uint32_t key)
{
    size_t low = 0, high = order->n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (order->keys[middle] < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low < order->n && order->keys[low] == key ? low : order->n;
}
