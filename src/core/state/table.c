#include "core/state/table.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <stdlib.h>

struct row_key {
    struct bytes ns, key;
};

static int compare_to_key(const void *element, const void *key)
{
    const struct row_key *wanted = key;
    int c = bytes_compare(content_ns(element), wanted->ns);

    return c != 0 ? c : bytes_compare(content_key(element), wanted->key);
}

static const struct sorted_list_ops list_ops = {.compare = compare_to_key};

static struct row_key key_of(const struct content *c)
{
    return (struct row_key){content_ns(c), content_key(c)};
}

/* ---- unsorted rows ---- */

/* The emptied list keeps its memory up to this capacity. */
#define UNSORTED_RETAINED_MAX 64u
/* Scanning this many pointers is faster than one search by key. */
#define UNSORTED_SCAN_MAX 512u

static int compare_contents(const void *a, const void *b)
{
    struct row_key key = key_of(*(struct content *const *)b);

    return compare_to_key(*(struct content *const *)a, &key);
}

/* Sorts first, so that each insertion is near the previous one and hits the CPU cache. */
static void merge_unsorted(struct table_rows *rows)
{
    qsort(rows->unsorted, rows->unsorted_n, sizeof(struct content *), compare_contents);
    for (uint32_t i = 0; i < rows->unsorted_n; i++) {
        struct row_key key = key_of(rows->unsorted[i]);

        sorted_list_insert(&rows->by_key, &list_ops,
                           sorted_list_seek(&rows->by_key, &list_ops, &key), rows->unsorted[i]);
    }
    rows->unsorted_n = 0;
    if (rows->unsorted_cap <= UNSORTED_RETAINED_MAX)
        return;
    mem_free(rows->unsorted);
    rows->unsorted = NULL;
    rows->unsorted_cap = 0;
}

/* Returns the table's rows in key order. Sorting has no visible effect, so it is allowed on a const table. */
static struct sorted_list *sorted_rows(const struct table *t, enum table_id table)
{
    struct table_rows *rows = &((struct table *)(uintptr_t)t)->rows[table];

    if (rows->unsorted_n > 0)
        merge_unsorted(rows);
    return &rows->by_key;
}

static void add_unsorted(struct table_rows *rows, struct content *c)
{
    if (rows->unsorted_n == TABLE_UNSORTED_MAX)
        merge_unsorted(rows);
    MEM_RESERVE_ONE(rows->unsorted, rows->unsorted_n, rows->unsorted_cap);
    rows->unsorted[rows->unsorted_n++] = c;
}

/* ---- lookup, insertion and removal ---- */

static void rows_deinit(struct table_rows *rows)
{
    for (uint32_t i = 0; i < rows->by_key.n; i++) {
        for (uint32_t k = 0; k < rows->by_key.chunks[i].n; k++)
            content_release(rows->by_key.chunks[i].items[k]);
    }
    sorted_list_deinit(&rows->by_key);
    for (uint32_t i = 0; i < rows->unsorted_n; i++)
        content_release(rows->unsorted[i]);
    mem_free(rows->unsorted);
}

void table_deinit(struct table *t)
{
    digest_deinit(&t->digest);
    for (size_t i = 0; i < TABLE_COUNT; i++)
        rows_deinit(&t->rows[i]);
    table_release_deferred(t);
    mem_free(t->deferred);
}

struct content *table_find(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key)
{
    if (!t->rows[table].by_key.count && !t->rows[table].unsorted_n)
        return NULL; /* most tables are empty; this saves a hash and a search */

    struct digest_walk walk;
    uint64_t hash = content_key_hash(table, ns, key);
    struct digest_item *item = digest_find(&t->digest, hash, &walk);

    for (; item && item->key_hash == hash; item = digest_next(&walk)) {
        struct content *c = (struct content *)item;

        if (content_table(c) == table && bytes_equal(content_ns(c), ns) &&
            bytes_equal(content_key(c), key))
            return c;
    }
    return NULL;
}

void table_defer_release(struct table *t, struct content *content)
{
    MEM_RESERVE_ONE(t->deferred, t->deferred_n, t->deferred_cap);
    t->deferred[t->deferred_n++] = content;
}

/* Signing replaces a row right after its insertion, which should not force a sort. Returns false if `old` is not
 * among the latest unsorted rows. */
static bool replace_unsorted(struct table_rows *rows, struct content *c, const struct content *old)
{
    for (uint32_t i = rows->unsorted_n; i-- > 0 && rows->unsorted_n - i <= UNSORTED_SCAN_MAX;) {
        if (rows->unsorted[i] == old) {
            rows->unsorted[i] = c;
            return true;
        }
    }
    return false;
}

static void replace_row(struct table *t, struct content *c, struct content *old)
{
    if (!replace_unsorted(&t->rows[content_table(c)], c, old)) {
        struct sorted_list *rows = sorted_rows(t, content_table(c));
        struct row_key key = key_of(c);
        struct sorted_list_pos pos = sorted_list_seek(rows, &list_ops, &key);

        assert(sorted_list_at(rows, pos) == old);
        sorted_list_replace(rows, &list_ops, pos, c);
    }
    digest_replace(&t->digest, &c->digest, &old->digest);
    table_defer_release(t, old);
}

void table_put(struct table *t, struct content *c, struct content *old)
{
    assert(content_table(c) < TABLE_COUNT);
    if (old) {
        replace_row(t, c, old);
        return;
    }
    add_unsorted(&t->rows[content_table(c)], c);
    digest_add(&t->digest, &c->digest);
}

void table_drop(struct table *t, struct content *c)
{
    struct sorted_list *rows = sorted_rows(t, content_table(c));
    struct row_key key = key_of(c);
    struct sorted_list_pos pos = sorted_list_seek(rows, &list_ops, &key);

    assert(sorted_list_at(rows, pos) == c);
    sorted_list_remove(rows, &list_ops, pos);
    digest_remove(&t->digest, &c->digest);
    table_defer_release(t, c);
}

/* The emptied list keeps its memory up to this capacity. */
#define DEFERRED_RETAINED_MAX 1024u

void table_release_deferred(struct table *t)
{
    for (size_t i = 0; i < t->deferred_n; i++)
        content_release(t->deferred[i]);
    t->deferred_n = 0;
    if (t->deferred_cap <= DEFERRED_RETAINED_MAX)
        return;
    mem_free(t->deferred);
    t->deferred = NULL;
    t->deferred_cap = 0;
}

struct content *table_first(const struct table *t, enum table_id table)
{
    struct table_walk walk;

    return table_walk(&walk, t, table);
}

struct content *table_next(const struct table *t, const struct content *c)
{
    const struct sorted_list *rows = sorted_rows(t, content_table(c));
    struct row_key key = key_of(c);
    struct sorted_list_pos pos = sorted_list_seek(rows, &list_ops, &key);
    struct content *at = sorted_list_at(rows, pos);

    return at && compare_to_key(at, &key) == 0 ? sorted_list_at(rows, sorted_list_next(rows, pos))
                                               : at;
}

struct content *table_seek(const struct table *t, enum table_id table, struct bytes ns,
                           struct bytes key)
{
    const struct sorted_list *rows = sorted_rows(t, table);
    struct row_key wanted = {ns, key};

    return sorted_list_at(rows, sorted_list_seek(rows, &list_ops, &wanted));
}

struct content *table_walk(struct table_walk *ret, const struct table *t, enum table_id table)
{
    *ret = (struct table_walk){.rows = sorted_rows(t, table)};
    return sorted_list_at(ret->rows, ret->position);
}

struct content *table_walk_next(struct table_walk *walk)
{
    walk->position = sorted_list_next(walk->rows, walk->position);
    return sorted_list_at(walk->rows, walk->position);
}
