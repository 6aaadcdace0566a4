#ifndef KITH_BASE_SORTED_LIST_H
#define KITH_BASE_SORTED_LIST_H
/*
 * A sorted list of pointers, in sheets of up to SORTED_LIST_MAX: an ordered map for hundreds of thousands of elements.
 * It costs 8 to 12 bytes per element, where a tree node (tree.h) takes 32. Insertions at either end fill their sheets,
 * so a map that is loaded in order takes 8.
 *
 * It owns only its sheets. Elements do not store their position. A position is found by a search in O(log n), and is
 * valid until the next change. An insertion or removal moves the pointers of one sheet, and about one in thirty also
 * moves one word for each later sheet.
 *
 * Each sheet can carry a checksum, the exclusive or of one number per element, so that the checksum of a range costs
 * one step per sheet.
 */
#include <stddef.h>
#include <stdint.h>

#define SORTED_LIST_MAX 64u

/* What the elements are ordered by, and what they add to the sum. */
struct sorted_list_rule {
    int (*compare)(const void *element,
                   const void *key);         /* < 0: the element comes before the key */
    uint64_t (*number)(const void *element); /* NULL: nothing is summed */
    /* Where the order is that of a number, which the key points to: a search then looks at few elements, since sheets
     * note the first one's. NULL: it is not. `compare` decides among those of the same number; NULL: none does. */
    uint64_t (*order)(const void *element);
};

struct sheet {
    void **at;
    uint64_t sum;
    uint64_t first; /* the order of the first one, by rules that have one */
    uint32_t n, cap;
};

struct sorted_list { /* a zeroed one is valid and empty */
    struct sheet *sheets;
    uint32_t n, cap;
    size_t count; /* elements */
};

struct sorted_list_place {
    uint32_t sheet, at;
};

void sorted_list_deinit(struct sorted_list *s);

/* The first element that does not come before the key. */
struct sorted_list_place sorted_list_from(const struct sorted_list *s,
                                          const struct sorted_list_rule *rule, const void *key);
/* NULL: the end. */
void *sorted_list_at(const struct sorted_list *s, struct sorted_list_place place);
/* The place behind one that is not the end. */
struct sorted_list_place sorted_list_next(const struct sorted_list *s,
                                          struct sorted_list_place place);

/* Before the element at this place, or at the end: where sorted_list_from() of its key is, unless equal ones stand
 * there. */
void sorted_list_put(struct sorted_list *s, const struct sorted_list_rule *rule,
                     struct sorted_list_place place, void *element);
/* Another element of the same key in the place of the one that is there. */
void sorted_list_replace(struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place place, void *element);
void sorted_list_take(struct sorted_list *s, const struct sorted_list_rule *rule,
                      struct sorted_list_place place);

/* Of the elements from one place to before another one: the sum, and how many. */
uint64_t sorted_list_sum(const struct sorted_list *s, const struct sorted_list_rule *rule,
                         struct sorted_list_place from, struct sorted_list_place to,
                         size_t *ret_count);

#endif
