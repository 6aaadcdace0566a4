/*
 * The ring is an array of pointers to ids, sorted by (hash, id). Finding is a binary search that computes the hashes,
 * and a change moves the tail. New members wait in a small sorted list until the ring is read, or the list is full:
 * 5,000 that arrive one after the other, as at a start, would otherwise move 50 MB.
 */
#include "core/gossip/detector/rings.h"

#include "lib/base/mem.h"

#include <string.h>

#define PENDING_MAX 128

struct rings {
    const struct ulid **ring;
    size_t count, cap;
    const struct ulid **pending; /* up to PENDING_MAX members not yet on the ring; NULL if none */
    size_t pending_n;
};

struct rings *rings_new(void)
{
    return mem_alloc(sizeof(struct rings));
}

void rings_free(struct rings *r)
{
    mem_free(r->ring);
    mem_free(r->pending);
    mem_free(r);
}

/* The finalizer of splitmix64: each bit of the input changes half of the output's. */
static uint64_t mix_hash(uint64_t z)
{
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

static uint64_t read_be64(const uint8_t b[8])
{
    uint64_t v = 0;
    for (int i = 0; i < 8; i++)
        v = v << 8 | b[i];
    return v;
}

static uint64_t hash_of(const struct ulid *id)
{
    return mix_hash(mix_hash(read_be64(id->b) + UINT64_C(0x9e3779b97f4a7c15)) ^
                    read_be64(id->b + 8));
}

static bool sorts_before(const struct ulid *a, const struct ulid *b, uint64_t hash_b)
{
    uint64_t hash_a = hash_of(a);

    return hash_a != hash_b ? hash_a < hash_b : ulid_compare(a, b) < 0;
}

/* Binary search: returns the index of `id`, or its insertion point. */
static size_t find_index(const struct ulid *const *ids, size_t n, const struct ulid *id)
{
    uint64_t hash = hash_of(id);
    size_t low = 0, high = n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (sorts_before(ids[middle], id, hash))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool sorted_contains(const struct ulid *const *ids, size_t n, const struct ulid *id)
{
    size_t i = find_index(ids, n, id);

    return i < n && ulid_equal(ids[i], id);
}

/* Merges the pending members into the ring, back to front, so that each existing entry moves once. */
static void merge_pending(struct rings *r)
{
    size_t need = r->count + r->pending_n, old_n = r->count;

    if (r->pending_n == 0)
        return;
    if (need > r->cap) {
        r->cap = need + need / 8 + 16;
        r->ring = mem_grow(r->ring, r->cap, sizeof(struct ulid *));
    }
    for (; r->pending_n > 0; r->pending_n--) {
        const struct ulid *id = r->pending[r->pending_n - 1];
        size_t at = find_index(r->ring, old_n, id);

        memmove(r->ring + at + r->pending_n, r->ring + at, (old_n - at) * sizeof(struct ulid *));
        r->ring[at + r->pending_n - 1] = id;
        old_n = at;
    }
    mem_free(r->pending);
    r->pending = NULL;
    r->count = need;
}

static void insert_member(struct rings *r, const struct ulid *id)
{
    if (r->pending_n == PENDING_MAX)
        merge_pending(r);
    if (!r->pending)
        r->pending = mem_grow(NULL, PENDING_MAX, sizeof(struct ulid *));
    size_t i = find_index(r->pending, r->pending_n, id);

    memmove(r->pending + i + 1, r->pending + i, (r->pending_n++ - i) * sizeof(struct ulid *));
    r->pending[i] = id;
}

static void remove_member(struct rings *r, const struct ulid *id)
{
    merge_pending(r);
    size_t i = find_index(r->ring, r->count, id);

    memmove(r->ring + i, r->ring + i + 1, (--r->count - i) * sizeof(struct ulid *));
}

bool rings_set_member(struct rings *r, const struct ulid *id, bool present)
{
    if ((sorted_contains(r->ring, r->count, id) || sorted_contains(r->pending, r->pending_n, id)) ==
        present)
        return false;
    if (present)
        insert_member(r, id);
    else
        remove_member(r, id);
    return true;
}

size_t rings_observer_count(size_t members)
{
    size_t k = members / RINGS_PER_OBSERVER;
    if (k < RINGS_OBSERVERS_MIN)
        return RINGS_OBSERVERS_MIN;
    return k < RINGS_OBSERVERS ? k : RINGS_OBSERVERS;
}

uint32_t rings_arc_start(const struct rings *r, const struct ulid *id)
{
    uint32_t within_arc = UINT32_MAX;

    for (size_t members = r->count + r->pending_n; members >= (size_t)2 * RINGS_ARC; members /= 2)
        within_arc >>= 1;
    return (uint32_t)(hash_of(id) >> 32) & ~within_arc;
}

static bool contains_id(const struct ulid *ids, size_t n, const struct ulid *id)
{
    for (size_t i = 0; i < n; i++) {
        if (ulid_equal(&ids[i], id))
            return true;
    }
    return false;
}

size_t rings_list_observers(struct rings *r, const struct ulid *id,
                            struct ulid ret[RINGS_OBSERVERS])
{
    merge_pending(r);
    size_t observer_count = rings_observer_count(r->count),
           own_index = find_index(r->ring, r->count, id), n = 0;

    for (size_t i = 0; i < r->count && n < observer_count; i++) {
        const struct ulid *observer = r->ring[(own_index + i) % r->count];

        if (!ulid_equal(observer, id))
            ret[n++] = *observer;
    }
    return n;
}

size_t rings_list_subjects(struct rings *r, const struct ulid *id, struct ulid ret[RINGS_SUBJECTS])
{
    struct ulid observers[RINGS_OBSERVERS];

    merge_pending(r);
    size_t observer_count = rings_observer_count(r->count),
           own_index = find_index(r->ring, r->count, id), n = 0;

    for (size_t i = 1; i <= observer_count && i < r->count; i++) {
        const struct ulid *subject = r->ring[(own_index + r->count - i) % r->count];

        if (contains_id(observers, rings_list_observers(r, subject, observers), id))
            ret[n++] = *subject;
    }
    return n;
}
