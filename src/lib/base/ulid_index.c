#include "lib/base/ulid_index.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

#define BUCKETS_MIN 16u

void ulid_index_deinit(struct ulid_index *x)
{
    mem_free(x->buckets);
    *x = (struct ulid_index){0};
}

/* Hashes the last 64 random bits. They are mixed because tests use sequential ids. */
static size_t home_bucket(const struct ulid_index *x, const struct ulid *id)
{
    uint64_t z;
    memcpy(&z, id->b + 8, sizeof(z));
    z *= UINT64_C(0x9e3779b97f4a7c15);
    return (size_t)(z ^ z >> 32) & (x->buckets_n - 1);
}

/* Returns the id's bucket, or the empty bucket where it would be inserted. */
static const struct ulid **find_bucket(const struct ulid_index *x, const struct ulid *id)
{
    size_t i = home_bucket(x, id);
    while (x->buckets[i] && !ulid_equal(x->buckets[i], id))
        i = (i + 1) & (x->buckets_n - 1);
    return &x->buckets[i];
}

static void grow_table(struct ulid_index *x)
{
    struct ulid_index previous = *x;
    x->buckets_n = previous.buckets_n ? 2 * previous.buckets_n : BUCKETS_MIN;
    x->buckets = mem_alloc(x->buckets_n * sizeof(*x->buckets));
    for (size_t i = 0; i < previous.buckets_n; i++) {
        if (previous.buckets[i])
            *find_bucket(x, previous.buckets[i]) = previous.buckets[i];
    }
    mem_free(previous.buckets);
}

void ulid_index_add(struct ulid_index *x, const struct ulid *item)
{
    if (3 * (x->count + 1) > 2 * x->buckets_n)
        grow_table(x);
    const struct ulid **bucket = find_bucket(x, item);
    assert(!*bucket);
    *bucket = item;
    x->count++;
}

void ulid_index_remove(struct ulid_index *x, const struct ulid *item)
{
    size_t mask = x->buckets_n - 1, hole = (size_t)(find_bucket(x, item) - x->buckets);

    assert(x->buckets[hole] == item);
    for (size_t i = hole;;) { /* backward-shift deletion: move later entries into the hole */
        i = (i + 1) & mask;
        if (!x->buckets[i])
            break;
        if (((i - home_bucket(x, x->buckets[i])) & mask) < ((i - hole) & mask))
            continue;
        x->buckets[hole] = x->buckets[i];
        hole = i;
    }
    x->buckets[hole] = NULL;
    x->count--;
}

const struct ulid *ulid_index_find(const struct ulid_index *x, const struct ulid *id)
{
    return x->buckets_n > 0 ? *find_bucket(x, id) : NULL;
}
