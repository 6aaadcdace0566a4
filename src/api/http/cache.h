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
#define CACHE_BYTES_MAX                                                                            \
    (16u << 20) /* of bodies; 14,000 endpoints at once: those are dearest to write again */

struct cache_entry { /* empty when nothing was asked */
    struct buf asked, body;
    uint64_t index;
    const char *type;
};

struct cache { /* a zeroed one is valid and empty */
    struct cache_entry entries[CACHE_SLOTS];
    size_t bytes; /* of all bodies */
};

void cache_deinit(struct cache *c);

/* The place of what is asked, below CACHE_SLOTS. */
unsigned cache_place(struct bytes asked);

/* NULL: it is not there. Borrowed until the next put. */
const struct cache_entry *cache_find(const struct cache *c, struct bytes asked, uint64_t index);

/* Copies it in, in place of another; a larger one is left out. `type` is static. */
void cache_put(struct cache *c, struct bytes asked, uint64_t index, const char *type,
               struct bytes body);

#endif
