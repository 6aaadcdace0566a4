#ifndef KITH_BASE_ULID_INDEX_H
#define KITH_BASE_ULID_INDEX_H
/*
 * A hash index by id, for lookups that happen with every frame. It takes one or two memory accesses where a tree of a
 * thousand items takes ten. It has no order and cannot be iterated; keep a tree as well if you need that.
 *
 * It uses open addressing with linear probing, is at most two thirds full, and takes an id's random bits as the hash.
 * An attacker who chooses ids could make it slow, so use it only for ids of admitted members and ids that they assign.
 * It owns only its buckets: 12 to 24 bytes per item.
 */
#include "lib/base/ulid.h"

struct ulid_index { /* valid and empty when zeroed */
    const struct ulid **buckets;
    size_t buckets_n; /* a power of two, or 0 */
    size_t count;
};

void ulid_index_deinit(struct ulid_index *x);
/* The id must be the item's first member, must not change or move, and must not be in the index yet. */
void ulid_index_add(struct ulid_index *x, const struct ulid *item);
void ulid_index_remove(struct ulid_index *x, const struct ulid *item); /* must be present */
/* Returns the item with this id, or NULL. */
const struct ulid *ulid_index_find(const struct ulid_index *x, const struct ulid *id);

#endif
