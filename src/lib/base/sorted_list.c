#include "lib/base/sorted_list.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

#define INTERPOLATION_STEPS 5u /* before a search falls back to bisection */
#define PREFETCH_RADIUS     4u /* most searches end this close to the first estimate */
#define CHUNK_MIN           4u
/* Growth step of a large chunk, and the spare capacity of each half after a split. */
#define CHUNK_STEP 8u

void sorted_list_deinit(struct sorted_list *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        mem_free(s->chunks[i].items);
    mem_free(s->chunks);
    *s = (struct sorted_list){0};
}

static bool begins_before(const struct sorted_chunk *chunk, const struct sorted_list_ops *ops,
                          const void *key)
{
    if (ops->order && (chunk->first_key != *(const uint64_t *)key || !ops->compare))
        return chunk->first_key < *(const uint64_t *)key;
    return ops->compare(chunk->items[0], key) < 0;
}

/* Returns the last chunk whose first element is less than the key, or 0. The lower bound is in that chunk, or starts
 * the next. */
static uint32_t find_chunk(const struct sorted_list *s, const struct sorted_list_ops *ops,
                           const void *key)
{
    uint32_t low = 0, high = s->n; /* chunks below `low` begin before the key */

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (begins_before(&s->chunks[mid], ops, key))
            low = mid + 1;
        else
            high = mid;
    }
    return low > 0 ? low - 1 : 0;
}

static uint32_t binary_search(const struct sorted_chunk *chunk, const struct sorted_list_ops *ops,
                              const void *key)
{
    uint32_t low = 0, high = chunk->n;

    while (low < high) {
        uint32_t mid = low + (high - low) / 2;

        if (ops->compare(chunk->items[mid], key) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

/* Estimates the key's index among n elements whose sort keys are spread evenly between `from` and `to`. */
static uint32_t estimate_index(uint64_t key, uint64_t from, uint64_t to, uint32_t n)
{
    uint64_t gap = (to - from) / n; /* mean distance between neighbours */

    if (gap == 0)
        return n / 2;
    uint64_t at = key > from ? (key - from) / gap : 0;

    return at < n ? (uint32_t)at : n - 1;
}

/* Lets the cache misses of a search overlap instead of occurring one after another. */
static void prefetch_around(const struct sorted_chunk *chunk, uint32_t at)
{
    for (uint32_t i = at > PREFETCH_RADIUS ? at - PREFETCH_RADIUS : 0;
         i <= at + PREFETCH_RADIUS && i < chunk->n; i++)
        __builtin_prefetch(chunk->items[i]);
}

/* Interpolation search: most sort keys are hashes, and so are spread evenly, and each step costs a cache line. After
 * a hit, the next estimate is the neighbouring element, which ends the search. */
static uint32_t interpolation_search(const struct sorted_chunk *chunk,
                                     const struct sorted_list_ops *ops, const void *wanted,
                                     uint64_t end)
{
    uint64_t from = chunk->first_key, to = end, key = *(const uint64_t *)wanted;
    uint32_t low = 0, high = chunk->n;

    for (unsigned step = 0; low < high; step++) {
        uint32_t mid = low + (step < INTERPOLATION_STEPS ? estimate_index(key, from, to, high - low)
                                                         : (high - low) / 2);

        if (step == 0)
            prefetch_around(chunk, mid);
        uint64_t at = ops->order(chunk->items[mid]);

        if (at < key ||
            (at == key && ops->compare && ops->compare(chunk->items[mid], wanted) < 0)) {
            low = mid + 1;
            from = at;
        } else {
            high = mid;
            to = at;
        }
    }
    return low;
}

struct sorted_list_pos sorted_list_seek(const struct sorted_list *s,
                                        const struct sorted_list_ops *ops, const void *key)
{
    if (s->n == 0)
        return (struct sorted_list_pos){0};
    uint32_t i = find_chunk(s, ops, key);
    const struct sorted_chunk *chunk = &s->chunks[i];
    uint64_t end = i + 1 < s->n ? chunk[1].first_key : UINT64_MAX;
    uint32_t at =
        ops->order ? interpolation_search(chunk, ops, key, end) : binary_search(chunk, ops, key);

    /* The end of a chunk is equivalent to the start of the next. */
    return (struct sorted_list_pos){.chunk = i, .index = at};
}

void *sorted_list_at(const struct sorted_list *s, struct sorted_list_pos pos)
{
    if (pos.chunk < s->n && pos.index == s->chunks[pos.chunk].n)
        pos = (struct sorted_list_pos){.chunk = pos.chunk + 1};
    return pos.chunk < s->n ? s->chunks[pos.chunk].items[pos.index] : NULL;
}

struct sorted_list_pos sorted_list_next(const struct sorted_list *s, struct sorted_list_pos pos)
{
    if (pos.index == s->chunks[pos.chunk].n)
        pos = (struct sorted_list_pos){.chunk = pos.chunk + 1};
    return (struct sorted_list_pos){.chunk = pos.chunk, .index = pos.index + 1};
}

/* Inserts an empty chunk at index i. */
static struct sorted_chunk *insert_chunk(struct sorted_list *s, uint32_t i, uint32_t cap)
{
    if (s->n == s->cap) {
        assert(s->cap < UINT32_MAX / 2);
        s->cap = s->cap ? s->cap + s->cap / 4 + 1 : 1;
        s->chunks = mem_grow(s->chunks, s->cap, sizeof(*s->chunks));
    }
    memmove(&s->chunks[i + 1], &s->chunks[i], (s->n - i) * sizeof(*s->chunks));
    s->n++;
    s->chunks[i] = (struct sorted_chunk){.items = mem_grow(NULL, cap, sizeof(*s->chunks[i].items)),
                                         .cap = cap};
    return &s->chunks[i];
}

static void cache_first_key(struct sorted_chunk *chunk, const struct sorted_list_ops *ops)
{
    if (ops->order && chunk->n > 0)
        chunk->first_key = ops->order(chunk->items[0]);
}

static uint64_t element_checksum(const struct sorted_list_ops *ops, const void *element)
{
    return ops->checksum ? ops->checksum(element) : 0;
}

static void resize_chunk(struct sorted_chunk *chunk, uint32_t cap)
{
    chunk->cap = cap;
    chunk->items = mem_grow(chunk->items, cap, sizeof(*chunk->items));
}

static uint32_t next_cap(uint32_t cap)
{
    uint32_t next = cap < SORTED_LIST_MAX / 2 ? cap * 5 / 3 : cap + CHUNK_STEP;

    return next < SORTED_LIST_MAX ? next : SORTED_LIST_MAX;
}

/* Moves the elements from index `keep` on into a new chunk. */
static void split_chunk(struct sorted_list *s, const struct sorted_list_ops *ops, uint32_t i,
                        uint32_t keep)
{
    uint32_t rest = s->chunks[i].n - keep;
    struct sorted_chunk *right = insert_chunk(s, i + 1, rest + CHUNK_STEP), *left = &s->chunks[i];

    right->n = rest;
    memcpy(right->items, left->items + keep, right->n * sizeof(*right->items));
    left->n = keep;
    for (uint32_t k = 0; k < right->n; k++)
        right->checksum ^= element_checksum(ops, right->items[k]);
    left->checksum ^= right->checksum;
    cache_first_key(right, ops);
    resize_chunk(left, keep + CHUNK_STEP);
}

/* Makes space for an insertion into a full chunk, and returns the adjusted position. */
static struct sorted_list_pos
grow_or_split(struct sorted_list *s, const struct sorted_list_ops *ops, struct sorted_list_pos pos)
{
    struct sorted_chunk *chunk = &s->chunks[pos.chunk];

    if (chunk->cap < SORTED_LIST_MAX) {
        resize_chunk(chunk, next_cap(chunk->cap));
        return pos;
    }
    if (pos.index == chunk->n) { /* ascending inserts: leave this chunk full */
        insert_chunk(s, pos.chunk + 1, SORTED_LIST_MAX);
        return (struct sorted_list_pos){.chunk = pos.chunk + 1};
    }
    uint32_t keep = chunk->n / 2;

    split_chunk(s, ops, pos.chunk, keep);
    return pos.index <= keep
               ? pos
               : (struct sorted_list_pos){.chunk = pos.chunk + 1, .index = pos.index - keep};
}

void sorted_list_insert(struct sorted_list *s, const struct sorted_list_ops *ops,
                        struct sorted_list_pos pos, void *element)
{
    if (s->n == 0)
        insert_chunk(s, 0, CHUNK_MIN);
    if (s->chunks[pos.chunk].n == s->chunks[pos.chunk].cap)
        pos = grow_or_split(s, ops, pos);
    struct sorted_chunk *chunk = &s->chunks[pos.chunk];

    memmove(&chunk->items[pos.index + 1], &chunk->items[pos.index],
            (chunk->n - pos.index) * sizeof(*chunk->items));
    chunk->items[pos.index] = element;
    chunk->n++;
    chunk->checksum ^= element_checksum(ops, element);
    if (pos.index == 0)
        cache_first_key(chunk, ops);
    s->count++;
}

static struct sorted_list_pos normalize_pos(const struct sorted_list *s, struct sorted_list_pos pos)
{
    if (pos.index == s->chunks[pos.chunk].n)
        pos = (struct sorted_list_pos){.chunk = pos.chunk + 1};
    assert(pos.chunk < s->n);
    return pos;
}

void sorted_list_replace(struct sorted_list *s, const struct sorted_list_ops *ops,
                         struct sorted_list_pos pos, void *element)
{
    pos = normalize_pos(s, pos);
    struct sorted_chunk *chunk = &s->chunks[pos.chunk];

    chunk->checksum ^=
        element_checksum(ops, chunk->items[pos.index]) ^ element_checksum(ops, element);
    chunk->items[pos.index] = element;
    if (pos.index == 0)
        cache_first_key(chunk, ops);
}

static void remove_chunk(struct sorted_list *s, uint32_t i)
{
    mem_free(s->chunks[i].items);
    s->n--;
    memmove(&s->chunks[i], &s->chunks[i + 1], (s->n - i) * sizeof(*s->chunks));
}

/* Merges a small chunk into its predecessor, if the result is at most three quarters full. */
static void merge_left(struct sorted_list *s, uint32_t i)
{
    struct sorted_chunk *chunk = &s->chunks[i], *left = i > 0 ? chunk - 1 : NULL;

    if (!left || left->n + chunk->n > SORTED_LIST_MAX / 4 * 3)
        return;
    if (left->cap < SORTED_LIST_MAX)
        resize_chunk(left, SORTED_LIST_MAX);
    memcpy(left->items + left->n, chunk->items, chunk->n * sizeof(*chunk->items));
    left->n += chunk->n;
    left->checksum ^= chunk->checksum;
    remove_chunk(s, i);
}

void sorted_list_remove(struct sorted_list *s, const struct sorted_list_ops *ops,
                        struct sorted_list_pos pos)
{
    pos = normalize_pos(s, pos);
    struct sorted_chunk *chunk = &s->chunks[pos.chunk];

    chunk->checksum ^= element_checksum(ops, chunk->items[pos.index]);
    chunk->n--;
    s->count--;
    memmove(&chunk->items[pos.index], &chunk->items[pos.index + 1],
            (chunk->n - pos.index) * sizeof(*chunk->items));
    if (pos.index == 0)
        cache_first_key(chunk, ops);
    if (chunk->n == 0)
        remove_chunk(s, pos.chunk);
    else if (chunk->n <= SORTED_LIST_MAX / 4)
        merge_left(s, pos.chunk);
}

uint64_t sorted_list_checksum(const struct sorted_list *s, const struct sorted_list_ops *ops,
                              struct sorted_list_pos from, struct sorted_list_pos to,
                              size_t *ret_count)
{
    uint64_t sum = 0;

    *ret_count = 0;
    while (from.chunk < s->n &&
           (from.chunk < to.chunk || (from.chunk == to.chunk && from.index < to.index))) {
        const struct sorted_chunk *chunk = &s->chunks[from.chunk];
        uint32_t end = from.chunk < to.chunk ? chunk->n : to.index;

        if (from.index == 0 && end == chunk->n) {
            sum ^= chunk->checksum;
        } else {
            for (uint32_t k = from.index; k < end; k++)
                sum ^= element_checksum(ops, chunk->items[k]);
        }
        *ret_count += end - from.index;
        from = (struct sorted_list_pos){.chunk = from.chunk + 1};
    }
    return sum;
}
