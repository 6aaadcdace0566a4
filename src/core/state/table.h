#ifndef KITH_STATE_TABLE_H
#define KITH_STATE_TABLE_H
/*
 * The in-memory storage of rows: one list per table, ordered by namespace and key, and the digest over all of them. A
 * row's value is a content, which other states may share (content.h). This state owns only two pointers to it, one in
 * each list. Pending work on a row is kept separately (marks.h), since most rows have none.
 *
 * Single rows are found through the digest, so only iteration needs the key order. New rows stay unsorted until the
 * next iteration, or until there are TABLE_FRESH_MAX of them. A joining peer inserts hundreds of thousands, and
 * inserting each one separately takes several times as long as sorting many together.
 *
 * A replaced or dropped row goes to a deferred-free list (`morgue`), which table_bury() releases at the start of the
 * next step. So code that got the row in this step can keep reading it. Internal to src/core/state.
 */
#include "core/state/content.h"

#define TABLE_COUNT     64u    /* one more than the largest number a table can have */
#define TABLE_FRESH_MAX 16384u /* sorted in some 10 ms, which whoever walks may have to wait */

struct table_rows {
    struct sorted_list by_key;
    struct content **fresh; /* in no order, and not in by_key yet */
    uint32_t fresh_n, fresh_cap;
};

struct table { /* a zeroed one is valid and empty */
    struct table_rows rows[TABLE_COUNT];
    struct digest digest;
    struct content **morgue;
    size_t morgue_n, morgue_cap;
};

void table_deinit(struct table *t);

/* By the digest's list, where hashes are compared and not keys. NULL: there is none. */
struct content *table_find(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key);

/* Takes the reference to c over. `old`, the content of the same key, goes to the morgue; NULL when there is none. */
void table_put(struct table *t, struct content *c, struct content *old);
/* Out of the table and into the morgue. */
void table_drop(struct table *t, struct content *c);
/* Lets go of what is in the morgue. */
void table_bury(struct table *t);
/* Hands a content that no table holds to the morgue, with its reference. */
void table_keep_readable(struct table *t, struct content *content);

/* Key order, all namespaces; NULL at the end. */
struct content *table_first(const struct table *t, enum table_id table);
/* The first behind c, which need not be there any more. */
struct content *table_next(const struct table *t, const struct content *c);
/* The first at or after this key. */
struct content *table_from(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key);

/* Walking without searching each time. Good until the table changes. */
struct table_walk {
    const struct sorted_list *rows;
    struct sorted_list_place place;
};

struct content *table_walk(struct table_walk *ret, const struct table *t, enum table_id table);
struct content *table_walk_on(struct table_walk *walk);

#endif
