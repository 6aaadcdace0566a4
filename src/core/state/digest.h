#ifndef KITH_STATE_DIGEST_H
#define KITH_STATE_DIGEST_H
/*
 * The digest tree, a Merkle tree with which two peers find the rows that differ in O(differences x log size).
 *
 * The tree is over the hash of a row's key, four bits per level. A node is identified by its depth (0: all rows, 16:
 * one key hash) and its prefix (the smallest key hash in it). Its digest is the XOR of its rows' hashes. That depends
 * only on the rows, so any peer can be asked for any node.
 *
 * The tree is stored as a list of the rows by key hash, in chunks that each carry the XOR of their rows
 * (lib/base/sorted_list.h). Adding and removing cost O(log n), a node's digest costs one step for each chunk in it, and
 * the digest of all rows costs nothing. The caller owns the items.
 */
#include "lib/base/bytes.h"
#include "lib/base/sorted_list.h"

#include "lib/base/bytes.h"

#define DIGEST_FANOUT    16u
#define DIGEST_BITS      4u
#define DIGEST_DEPTH_MAX 16u
/* A node with at most this many rows is compared row by row. */
#define DIGEST_LEAF_MAX 32u

struct digest_item { /* the first member of struct content */
    uint64_t key_hash;
    uint64_t hash; /* of the record */
};

struct digest { /* valid and empty when zeroed */
    struct sorted_list rows;
    uint64_t digest; /* XOR of all row hashes */
};

struct digest_sum {
    uint64_t digest;
    uint64_t count;
};

void digest_deinit(struct digest *d); /* does not free the items */
void digest_add(struct digest *d, struct digest_item *item);
void digest_remove(struct digest *d, struct digest_item *item); /* the item must be present */
/* Replaces `old` with `item`, which must have the same key hash. */
void digest_replace(struct digest *d, struct digest_item *item, struct digest_item *old);

/* An iterator in key-hash order. Any change to the digest invalidates it. */
struct digest_walk {
    const struct digest *digest;
    struct sorted_list_pos position;
};

/* Returns the first item with this key hash, or NULL. If `ret_walk` is not NULL, digest_next() continues from there. */
struct digest_item *digest_find(const struct digest *d, uint64_t key_hash,
                                struct digest_walk *ret_walk);
/* Returns the first item at or after a key hash, or NULL. */
struct digest_item *digest_seek(const struct digest *d, uint64_t key_hash,
                                struct digest_walk *ret_walk);
/* Advances the iterator and returns its item, or NULL at the end. */
struct digest_item *digest_next(struct digest_walk *walk);
struct digest_item *digest_at(const struct digest_walk *walk); /* the current item */

/* Whether the node exists: the depth is in range, and the prefix has no bits set below that depth. */
bool digest_is_node(uint32_t depth, uint64_t prefix);
uint64_t digest_last(uint32_t depth, uint64_t prefix); /* the largest key hash of a node */
/* prefix of a node's i-th child */
uint64_t digest_child(uint32_t depth, uint64_t prefix, uint32_t i);

struct digest_sum digest_sum(const struct digest *d, uint32_t depth, uint64_t prefix);
/* Fills `ret` with the sums of a node's DIGEST_FANOUT children. Requires depth < DIGEST_DEPTH_MAX. */
void digest_children(const struct digest *d, uint32_t depth, uint64_t prefix,
                     struct digest_sum *ret);

#endif
