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
struct sorted_list_rule {
    int (*compare)(const void *element,
                   const void *key);         /* < 0: the element comes before the key */
    uint64_t (*number)(const void *element); /* NULL: no checksums */
    /* Optional numeric sort key. If it is set, a search key must start with a uint64_t, and searches touch few
     * elements, because each chunk caches its first sort key. `compare` then only breaks ties, and may be NULL. */
    uint64_t (*order)(const void *element);
};

struct sheet {
    void **at;
    uint64_t sum;
    uint64_t first; /* order() of the first element, if that callback is set */
    uint32_t n, cap;
};

struct sorted_list { /* valid and empty when zeroed */
    struct sheet *sheets;
    uint32_t n, cap;
    size_t count; /* elements */
};

struct sorted_list_place {
    uint32_t sheet, at;
};

void sorted_list_deinit(struct sorted_list *s);

/* Returns the lower bound: the position of the first element that is not less than the key. */
struct sorted_list_place sorted_list_from(const struct sorted_list *s,
                                          const struct sorted_list_rule *rule, const void *key);
/* Returns NULL at the end. */
void *sorted_list_at(const struct sorted_list *s, struct sorted_list_place place);
/* Returns the next position. `pos` must not be the end. */
struct sorted_list_place sorted_list_next(const struct sorted_list *s,
                                          struct sorted_list_place place);

/* Inserts before the element at `pos`, or at the end. `pos` must keep the list sorted: use sorted_list_from(), or a
 * position among equal elements. */
void sorted_list_put(struct sorted_list *s, const struct sorted_list_rule *rule,
                     struct sorted_list_place place, void *element);
/* Replaces the element at `pos` by one with the same key. */
void sorted_list_replace(struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place place, void *element);
void sorted_list_take(struct sorted_list *s, const struct sorted_list_rule *rule,
                      struct sorted_list_place place);

/* Returns the checksum of the elements in [from, to), and their number in *ret_count. */
uint64_t sorted_list_sum(const struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place from, struct sorted_list_place to,
                         size_t *ret_count);

#endif
