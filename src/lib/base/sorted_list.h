#ifndef KITH_BASE_SORTED_LIST_H
#define KITH_BASE_SORTED_LIST_H
/*
 * A sorted list of pointers, stored in chunks of up to SORTED_LIST_MAX: an ordered map for hundreds of thousands of
 * elements. It costs 8 to 12 bytes per element, where a tree node (tree.h) takes 32. Appending fills chunks completely,
 * so a map that is loaded in order takes 8.
 *
 * The list owns its chunks, but not the elements. Elements do not store their position. A position is found by a search
 * in O(log n), and is valid until the next change. An insertion or removal moves the pointers of one chunk, and about
 * one in thirty also moves the headers of all later chunks.
 *
 * Each chunk can carry a checksum, the XOR of its elements' checksums, so that the checksum of a range costs one step
 * per chunk.
 */
#include <stddef.h>
#include <stdint.h>

#define SORTED_LIST_MAX 64u

/* Callbacks that define the order and the checksum of elements. */
struct sorted_list_ops {
    /* < 0: the element comes before the key */
    int (*compare)(const void *element, const void *key);
    uint64_t (*checksum)(const void *element); /* NULL: no checksums */
    /* Optional numeric sort key. If it is set, a search key must start with a uint64_t, and searches touch few
     * elements, because each chunk caches its first sort key. `compare` then only breaks ties, and may be NULL. */
    uint64_t (*order)(const void *element);
};

struct sorted_chunk {
    void **items;
    uint64_t checksum;
    uint64_t first_key; /* order() of the first element, if that callback is set */
    uint32_t n, cap;
};

struct sorted_list { /* valid and empty when zeroed */
    struct sorted_chunk *chunks;
    uint32_t n, cap;
    size_t count; /* elements */
};

struct sorted_list_pos {
    uint32_t chunk, index;
};

void sorted_list_deinit(struct sorted_list *s);

/* Returns the lower bound: the position of the first element that is not less than the key. */
struct sorted_list_pos sorted_list_seek(const struct sorted_list *s,
                                        const struct sorted_list_ops *ops, const void *key);
/* Returns NULL at the end. */
void *sorted_list_at(const struct sorted_list *s, struct sorted_list_pos pos);
/* Returns the next position. `pos` must not be the end. */
struct sorted_list_pos sorted_list_next(const struct sorted_list *s, struct sorted_list_pos pos);

/* Inserts before the element at `pos`, or at the end. `pos` must keep the list sorted: use sorted_list_seek(), or a
 * position among equal elements. */
void sorted_list_insert(struct sorted_list *s, const struct sorted_list_ops *ops,
                        struct sorted_list_pos pos, void *element);
/* Replaces the element at `pos` by one with the same key. */
void sorted_list_replace(struct sorted_list *s, const struct sorted_list_ops *ops,
                         struct sorted_list_pos pos, void *element);
void sorted_list_remove(struct sorted_list *s, const struct sorted_list_ops *ops,
                        struct sorted_list_pos pos);

/* Returns the checksum of the elements in [from, to), and their number in *ret_count. */
uint64_t sorted_list_checksum(const struct sorted_list *s, const struct sorted_list_ops *ops,
                              struct sorted_list_pos from, struct sorted_list_pos to,
                              size_t *ret_count);

#endif
