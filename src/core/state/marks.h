#ifndef KITH_STATE_MARKS_H
#define KITH_STATE_MARKS_H
/*
 * Rows with pending work: to be reported locally (changes), stored, or pushed to other hosts, and rows in a store batch
 * that is not yet known to be on disk. Each such row has one struct, found by its key, which always has the row's
 * newest content. Most rows have no pending work, and so no struct. Internal to src/core/state.
 */
#include "core/state/table.h"
#include "lib/base/tree.h"

/* The lists of pending work. A row is in each list at most once, in the order in which it was first marked. */
enum mark { MARK_CHANGE, MARK_BATCH, MARK_PUSH, MARK_COUNT };

struct marked {
    TREE_ENTRY(marked) by_key;
    struct content *content;    /* holds a reference */
    struct marked *next, *prev; /* links of the in-flight queue, ordered by token */
    uint64_t token;             /* of the row's in-flight batch; 0 if not in the queue */
    uint32_t slot[MARK_COUNT];  /* index in each list plus one; 0 if not in the list */
    bool dropped;               /* removed from the table, so delete it from disk */
};

TREE_HEAD(marked_tree, marked);

struct mark_list {
    struct marked **items; /* NULL where a row was removed */
    size_t count, cap;
};

struct marks { /* valid and empty when zeroed */
    struct marked_tree rows;
    struct mark_list lists[MARK_COUNT];
    struct marked *first, *last; /* the queue of rows in flight to disk */
};

void marks_deinit(struct marks *m);
/* Returns the pending work for the row with the key of `c`, or NULL. */
struct marked *marks_find(const struct marks *m, const struct content *c);
/* Adds the row to the list `which`, with `c` as its newest content. If `dropped`, `c` is its last content before it
 * was removed from the table. */
struct marked *marks_add(struct marks *m, enum mark which, struct content *c, bool dropped);
/* Makes `c` the row's newest content. Returns NULL, and does nothing, if the row has no pending work. */
struct marked *marks_update(struct marks *m, struct content *c, bool dropped);
/* x may be NULL. */
void marks_remove(struct marks *m, enum mark which, struct marked *x);
void marks_clear(struct marks *m, enum mark which);
/* Records that `x` is in the store batch `token`, which must be the newest batch. */
void marks_set_in_flight(struct marks *m, struct marked *x, uint64_t token);
/* Records that the batches up to `token` are on disk. */
void marks_on_stored(struct marks *m, uint64_t token);
/* Queues the rows of batch `token` and all later batches for storage again. */
void marks_on_store_failed(struct marks *m, uint64_t token);

#endif
