#ifndef KITH_HTTP_CACHE_H
#define KITH_HTTP_CACHE_H
/*
 * Caches serialized responses until their resource changes. Identical requests about an unchanged service get the same
 * bytes, and thousands of clients woken by one change share one response. Pure.
 *
 * The cache key is the exact request and the index of its resource. Indexes are never reused (directory.h), so a change
 * needs no invalidation. Each of the CACHE_SLOTS slots holds one response. When the total would exceed CACHE_BYTES_MAX,
 * the cache is cleared.
 */
#include "lib/base/buf.h"

#define CACHE_SLOTS 256u
/* Total size of the bodies. It fits a list of 14,000 endpoints, since large responses cost the most to rebuild. */
#define CACHE_BYTES_MAX (16u << 20)

struct cache_entry { /* unused if `target` is empty */
    struct buf target, body;
    uint64_t index;
    const char *type;
};

struct cache { /* zero-initialize */
    struct cache_entry entries[CACHE_SLOTS];
    size_t bytes; /* of all bodies */
};

void cache_deinit(struct cache *c);

/* Returns the slot of a request target, below CACHE_SLOTS. */
unsigned cache_slot_of(struct bytes target);

/* Returns NULL on a miss. The entry is borrowed until the next put. */
const struct cache_entry *cache_find(const struct cache *c, struct bytes target, uint64_t index);

/* Copies the body into the target's slot, replacing the previous entry. Empties the cache first if the total would
 * exceed CACHE_BYTES_MAX, and ignores a body above that. `type` must be static. */
void cache_put(struct cache *c, struct bytes target, uint64_t index, const char *type,
               struct bytes body);

#endif
