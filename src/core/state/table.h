#ifndef KITH_STATE_TABLE_H
#define KITH_STATE_TABLE_H
/*
 * The in-memory storage of rows: one list per table, ordered by namespace and key, and the digest over all of them. A
 * row's value is a content, which other states may share (content.h). This state owns only two pointers to it, one in
 * each list. Pending work on a row is kept separately (marks.h), since most rows have none.
 *
 * Single rows are found through the digest, so only iteration needs the key order. New rows stay unsorted until the
 * next iteration, or until there are TABLE_UNSORTED_MAX of them. A joining peer inserts hundreds of thousands, and
 * inserting each one separately takes several times as long as sorting many together.
 *
 * A replaced or dropped row goes to a deferred-free list, which table_release_deferred() releases at the start of the
 * next step. So code that got the row in this step can keep reading it. Internal to src/core/state.
 */
#include "core/state/content.h"

#define TABLE_COUNT        64u    /* one more than the largest number a table can have */
#define TABLE_UNSORTED_MAX 16384u /* sorting this many delays an iteration by about 10 ms */

struct table_rows {
    struct sorted_list by_key;
    struct content **unsorted; /* not in by_key yet */
    uint32_t unsorted_n, unsorted_cap;
};

struct table { /* valid and empty when zeroed */
    struct table_rows rows[TABLE_COUNT];
    struct digest digest;
    struct content **deferred;
    size_t deferred_n, deferred_cap;
};

void table_deinit(struct table *t);

/* Searches the digest's list, which compares hashes instead of keys. Returns NULL if there is no such row. */
struct content *table_find(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key);

/* Inserts `c`, and takes over its reference. `old` is the current content of that key, or NULL; its release is
 * deferred. */
void table_put(struct table *t, struct content *c, struct content *old);
/* Removes `c`, and defers its release. */
void table_drop(struct table *t, struct content *c);
void table_release_deferred(struct table *t);
/* Takes over a reference to a content that is not in the table, and defers its release. */
void table_defer_release(struct table *t, struct content *content);

/* Iteration is in key order, over all namespaces, and returns NULL at the end. */
struct content *table_first(const struct table *t, enum table_id table);
/* Returns the row after `c`, even if `c` has been removed. */
struct content *table_next(const struct table *t, const struct content *c);
/* Returns the first row at or after this key. */
struct content *table_seek(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key);

/* An iterator that needs no search per step. Any change to the table invalidates it. */
struct table_walk {
    const struct sorted_list *rows;
    struct sorted_list_pos position;
};

struct content *table_walk(struct table_walk *ret, const struct table *t, enum table_id table);
struct content *table_walk_next(struct table_walk *walk);

#endif
