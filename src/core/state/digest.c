#include "core/state/digest.h"

#include <assert.h>

static uint64_t key_hash_of(const void *element)
{
    return ((const struct digest_item *)element)->key_hash;
}

static uint64_t hash_of(const void *element)
{
    return ((const struct digest_item *)element)->hash;
}

static const struct sorted_list_ops list_ops = {.checksum = hash_of, .order = key_hash_of};

/* Returns the position of the key-hash bits that select a child of a node at this depth. */
static uint32_t shift_of(uint32_t depth)
{
    return 64 - DIGEST_BITS - DIGEST_BITS * depth;
}

uint64_t digest_child(uint32_t depth, uint64_t prefix, uint32_t i)
{
    return prefix | (uint64_t)i << shift_of(depth);
}

uint64_t digest_last(uint32_t depth, uint64_t prefix)
{
    return depth >= DIGEST_DEPTH_MAX ? prefix : prefix | UINT64_MAX >> (DIGEST_BITS * depth);
}

bool digest_is_node(uint32_t depth, uint64_t prefix)
{
    if (depth > DIGEST_DEPTH_MAX)
        return false;
    return depth == DIGEST_DEPTH_MAX || (prefix & UINT64_MAX >> (DIGEST_BITS * depth)) == 0;
}

void digest_deinit(struct digest *d)
{
    sorted_list_deinit(&d->rows);
    *d = (struct digest){0};
}

void digest_add(struct digest *d, struct digest_item *item)
{
    sorted_list_insert(&d->rows, &list_ops, sorted_list_seek(&d->rows, &list_ops, &item->key_hash),
                       item);
    d->digest ^= item->hash;
}

static struct sorted_list_pos position_of(const struct digest *d, const struct digest_item *item)
{
    struct sorted_list_pos pos = sorted_list_seek(&d->rows, &list_ops, &item->key_hash);

    while (sorted_list_at(&d->rows, pos) != item)
        pos = sorted_list_next(&d->rows, pos);
    return pos;
}

void digest_remove(struct digest *d, struct digest_item *item)
{
    sorted_list_remove(&d->rows, &list_ops, position_of(d, item));
    d->digest ^= item->hash;
}

void digest_replace(struct digest *d, struct digest_item *item, struct digest_item *old)
{
    sorted_list_replace(&d->rows, &list_ops, position_of(d, old), item);
    d->digest ^= old->hash ^ item->hash;
}

struct digest_item *digest_seek(const struct digest *d, uint64_t key_hash,
                                struct digest_walk *ret_walk)
{
    struct sorted_list_pos pos = sorted_list_seek(&d->rows, &list_ops, &key_hash);

    if (ret_walk)
        *ret_walk = (struct digest_walk){.digest = d, .position = pos};
    return sorted_list_at(&d->rows, pos);
}

struct digest_item *digest_find(const struct digest *d, uint64_t key_hash,
                                struct digest_walk *ret_walk)
{
    struct digest_item *item = digest_seek(d, key_hash, ret_walk);

    return item && item->key_hash == key_hash ? item : NULL;
}

struct digest_item *digest_next(struct digest_walk *walk)
{
    walk->position = sorted_list_next(&walk->digest->rows, walk->position);
    return sorted_list_at(&walk->digest->rows, walk->position);
}

struct digest_item *digest_at(const struct digest_walk *walk)
{
    return sorted_list_at(&walk->digest->rows, walk->position);
}

/* Returns the list position after the last row whose key hash is at most `last`. */
static struct sorted_list_pos position_after(const struct digest *d, uint64_t last)
{
    if (last < UINT64_MAX) {
        last++;
        return sorted_list_seek(&d->rows, &list_ops, &last);
    }
    return (struct sorted_list_pos){.chunk = d->rows.n};
}

struct digest_sum digest_sum(const struct digest *d, uint32_t depth, uint64_t prefix)
{
    size_t count;

    if (depth == 0)
        return (struct digest_sum){d->digest, d->rows.count};
    uint64_t digest =
        sorted_list_checksum(&d->rows, &list_ops, sorted_list_seek(&d->rows, &list_ops, &prefix),
                             position_after(d, digest_last(depth, prefix)), &count);
    return (struct digest_sum){digest, count};
}

void digest_children(const struct digest *d, uint32_t depth, uint64_t prefix,
                     struct digest_sum *ret)
{
    assert(depth < DIGEST_DEPTH_MAX);
    for (uint32_t i = 0; i < DIGEST_FANOUT; i++)
        ret[i] = digest_sum(d, depth + 1, digest_child(depth, prefix, i));
}
