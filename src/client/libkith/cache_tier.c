#include "client/libkith/cache_tier.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LOCKS              64
#define LINE               64 /* counters that share a cache line */
#define ROWS               4  /* counters per key */
#define COUNTERS_PER_ENTRY 16
#define HALVE_EVERY        4 /* one counter is halved per this many accesses */
#define COUNT_MAX          255
#define OVERHEAD           48 /* bytes per entry besides key and value, including the allocator's */

struct entry {
    uint64_t hash;
    int64_t expires_us;
    uint32_t key_len, value_len;
    uint8_t bytes[]; /* key, value */
};

struct set {
    uint16_t tags[TIER_WAYS]; /* 16 bits of each hash, to avoid dereferencing other entries */
    struct entry *entries[TIER_WAYS];
};

struct tier {
    struct set *sets;
    uint64_t sets_n;
    uint8_t *counters;
    uint64_t lines_n;
    uint64_t accesses; /* selects the next counter to halve */
    uint64_t seed;
    size_t bytes, bytes_max;
    uint64_t hand; /* the next set to evict from when over bytes_max */
    uint32_t n;
    pthread_mutex_t locks[LOCKS];
};

struct tier *tier_new(uint32_t entries, size_t bytes)
{
    struct tier *t = calloc(1, sizeof(*t));
    struct timespec now;

    if (!t)
        return NULL;
    t->sets_n = (entries + TIER_WAYS - 1) / TIER_WAYS + !entries;
    t->lines_n = t->sets_n * TIER_WAYS * COUNTERS_PER_ENTRY / LINE + 1;
    t->sets = calloc(t->sets_n, sizeof(*t->sets));
    t->counters = aligned_alloc(LINE, t->lines_n * LINE);
    t->bytes_max = bytes;
    clock_gettime(CLOCK_REALTIME, &now);
    t->seed = (uint64_t)now.tv_nsec * UINT64_C(0x9e3779b97f4a7c15) ^ (uintptr_t)t;
    for (int i = 0; i < LOCKS; i++)
        pthread_mutex_init(&t->locks[i], NULL);
    if (t->counters)
        memset(t->counters, 0, t->lines_n * LINE);
    if (t->sets && t->counters)
        return t;
    tier_free(t);
    return NULL;
}

void tier_free(struct tier *t)
{
    if (t->sets)
        tier_clear(t);
    for (int i = 0; i < LOCKS; i++)
        pthread_mutex_destroy(&t->locks[i]);
    free(t->sets);
    free(t->counters);
    free(t);
}

static uint64_t mix_hash(uint64_t a, uint64_t b)
{
    __uint128_t all =
        (__uint128_t)(a ^ UINT64_C(0x9e3779b97f4a7c15)) * (b ^ UINT64_C(0xbf58476d1ce4e5b9));

    return (uint64_t)all ^ (uint64_t)(all >> 64);
}

uint64_t tier_hash(const struct tier *t, const void *key, size_t len)
{
    const uint8_t *at = key;
    uint64_t h = t->seed ^ len, word;

    for (; len >= sizeof(word); len -= sizeof(word), at += sizeof(word)) {
        memcpy(&word, at, sizeof(word));
        h = mix_hash(h, word);
    }
    word = 0;
    memcpy(&word, at, len);
    return mix_hash(mix_hash(h, word), t->seed);
}

/* ---- frequency estimates (count-min sketch) ---- */

static uint8_t *line_of(const struct tier *t, uint64_t hash)
{
    return t->counters + mix_hash(hash, 1) % t->lines_n * LINE;
}

/* Each row uses six bits of the hash to select a counter in the key's line. */
static unsigned counter_index(uint64_t hash, int row)
{
    return (unsigned)(hash >> (40 + 6 * row)) % LINE;
}

static unsigned estimate_frequency(const struct tier *t, uint64_t hash)
{
    const uint8_t *line = line_of(t, hash);
    unsigned ret = COUNT_MAX;

    for (int row = 0; row < ROWS; row++) {
        unsigned frequency = __atomic_load_n(&line[counter_index(hash, row)], __ATOMIC_RELAXED);

        ret = frequency < ret ? frequency : ret;
    }
    return ret;
}

/* Conservative update: only the lowest counters grow, which limits the error from collisions. Races may lose
 * increments, which is acceptable for estimates. */
static void record_access(struct tier *t, uint64_t hash)
{
    uint8_t *line = line_of(t, hash);
    unsigned lowest = estimate_frequency(t, hash);
    uint64_t sequence = __atomic_fetch_add(&t->accesses, 1, __ATOMIC_RELAXED);

    for (int row = 0; row < ROWS && lowest < COUNT_MAX; row++) {
        uint8_t *at = &line[counter_index(hash, row)];

        if (__atomic_load_n(at, __ATOMIC_RELAXED) == lowest)
            __atomic_store_n(at, (uint8_t)(lowest + 1), __ATOMIC_RELAXED);
    }
    if (sequence % HALVE_EVERY == 0) {
        uint8_t *old = &t->counters[sequence / HALVE_EVERY % (t->lines_n * LINE)];

        __atomic_store_n(old, __atomic_load_n(old, __ATOMIC_RELAXED) / 2, __ATOMIC_RELAXED);
    }
}

/* ---- sets ---- */

static uint16_t hash_tag(uint64_t hash)
{
    return (uint16_t)hash;
}

static struct set *lock_set(struct tier *t, uint64_t hash, pthread_mutex_t **ret)
{
    uint64_t at = (hash >> 16) % t->sets_n;

    *ret = &t->locks[at % LOCKS];
    pthread_mutex_lock(*ret);
    return &t->sets[at];
}

static size_t entry_size(const struct entry *e)
{
    return OVERHEAD + e->key_len + e->value_len;
}

static void remove_entry(struct tier *t, struct set *s, int way)
{
    struct entry *e = s->entries[way];

    __atomic_fetch_sub(&t->bytes, entry_size(e), __ATOMIC_RELAXED);
    __atomic_fetch_sub(&t->n, 1, __ATOMIC_RELAXED);
    s->entries[way] = NULL;
    free(e);
}

static int find_way(const struct set *s, uint64_t hash, const void *key, size_t len)
{
    for (int way = 0; way < TIER_WAYS; way++) {
        const struct entry *e = s->tags[way] == hash_tag(hash) ? s->entries[way] : NULL;

        if (e && e->hash == hash && e->key_len == len && memcmp(e->bytes, key, len) == 0)
            return way;
    }
    return -1;
}

long tier_get(struct tier *t, uint64_t hash, const void *key, size_t len, void *out, size_t size,
              int64_t now_us)
{
    pthread_mutex_t *lock;
    long ret = -1;

    record_access(t, hash);
    struct set *s = lock_set(t, hash, &lock);
    int way = find_way(s, hash, key, len);

    if (way >= 0 && s->entries[way]->expires_us <= now_us) {
        remove_entry(t, s, way);
    } else if (way >= 0) {
        const struct entry *e = s->entries[way];

        memcpy(out, e->bytes + e->key_len, e->value_len < size ? e->value_len : size);
        ret = (long)e->value_len;
    }
    pthread_mutex_unlock(lock);
    return ret;
}

/* Returns a free way, or else that of the least requested entry. Returns -1 if no entry is requested less than this
 * key. */
static int choose_victim(struct tier *t, struct set *s, uint64_t hash)
{
    unsigned lowest = estimate_frequency(t, hash);
    int ret = -1;

    for (int way = 0; way < TIER_WAYS; way++) {
        if (!s->entries[way])
            return way;
        unsigned frequency = estimate_frequency(t, s->entries[way]->hash);

        if (frequency < lowest) {
            lowest = frequency;
            ret = way;
        }
    }
    return ret;
}

/* Evicts the least requested entry of one set after another. */
static void evict_to_fit(struct tier *t)
{
    for (uint64_t tries = 0;
         __atomic_load_n(&t->bytes, __ATOMIC_RELAXED) > t->bytes_max && tries < t->sets_n;
         tries++) {
        uint64_t at = __atomic_fetch_add(&t->hand, 1, __ATOMIC_RELAXED) % t->sets_n;
        struct set *s = &t->sets[at];
        unsigned lowest = COUNT_MAX + 1;
        int way = -1;

        pthread_mutex_lock(&t->locks[at % LOCKS]);
        for (int i = 0; i < TIER_WAYS; i++) {
            unsigned frequency =
                s->entries[i] ? estimate_frequency(t, s->entries[i]->hash) : COUNT_MAX + 1;

            if (frequency < lowest) {
                lowest = frequency;
                way = i;
            }
        }
        if (way >= 0)
            remove_entry(t, s, way);
        pthread_mutex_unlock(&t->locks[at % LOCKS]);
    }
}

static struct entry *new_entry(uint64_t hash, const void *key, size_t len, const void *value,
                               size_t value_len, int64_t expires_us)
{
    struct entry *e = malloc(sizeof(*e) + len + value_len);

    if (!e)
        return NULL;
    e->hash = hash;
    e->expires_us = expires_us;
    e->key_len = (uint32_t)len;
    e->value_len = (uint32_t)value_len;
    memcpy(e->bytes, key, len);
    memcpy(e->bytes + len, value, value_len);
    return e;
}

void tier_put(struct tier *t, uint64_t hash, const void *key, size_t len, const void *value,
              size_t value_len, int64_t expires_us)
{
    pthread_mutex_t *lock;

    if (len + value_len > t->bytes_max / TIER_WAYS || len + value_len > UINT32_MAX / 2)
        return; /* it would evict too many entries */
    struct entry *e = new_entry(hash, key, len, value, value_len, expires_us);

    if (!e)
        return;
    struct set *s = lock_set(t, hash, &lock);
    int way = find_way(s, hash, key, len);

    if (way < 0)
        way = choose_victim(t, s, hash);
    if (way >= 0) {
        if (s->entries[way])
            remove_entry(t, s, way);
        s->tags[way] = hash_tag(hash);
        s->entries[way] = e;
        __atomic_fetch_add(&t->bytes, entry_size(e), __ATOMIC_RELAXED);
        __atomic_fetch_add(&t->n, 1, __ATOMIC_RELAXED);
    }
    pthread_mutex_unlock(lock);
    if (way < 0)
        free(e);
    evict_to_fit(t);
}

void tier_drop(struct tier *t, uint64_t hash, const void *key, size_t len)
{
    pthread_mutex_t *lock;
    struct set *s = lock_set(t, hash, &lock);
    int way = find_way(s, hash, key, len);

    if (way >= 0)
        remove_entry(t, s, way);
    pthread_mutex_unlock(lock);
}

void tier_clear(struct tier *t)
{
    for (uint64_t at = 0; at < t->sets_n && tier_count(t); at++) {
        pthread_mutex_lock(&t->locks[at % LOCKS]);
        for (int way = 0; way < TIER_WAYS; way++) {
            if (t->sets[at].entries[way])
                remove_entry(t, &t->sets[at], way);
        }
        pthread_mutex_unlock(&t->locks[at % LOCKS]);
    }
}

uint32_t tier_count(const struct tier *t)
{
    return __atomic_load_n(&t->n, __ATOMIC_RELAXED);
}

/* ---- hottest keys ---- */

/* The first pass builds a histogram of the estimates to find a threshold. The second visits the keys that reach it. */
void tier_visit_hottest(struct tier *t, uint32_t max,
                        void (*visit)(void *arg, const void *key, size_t len), void *arg)
{
    uint32_t histogram[COUNT_MAX + 1] = {0}, sum = 0, taken = 0;
    unsigned threshold = COUNT_MAX;

    for (int pass = 0; pass < 2; pass++) {
        for (uint64_t at = 0; at < t->sets_n && taken < max; at++) {
            pthread_mutex_lock(&t->locks[at % LOCKS]);
            for (int way = 0; way < TIER_WAYS; way++) {
                const struct entry *e = t->sets[at].entries[way];
                unsigned frequency = e ? estimate_frequency(t, e->hash) : 0;

                if (!pass)
                    histogram[frequency] += e != NULL;
                else if (e && frequency >= threshold && taken < max && ++taken)
                    visit(arg, e->bytes, e->key_len);
            }
            pthread_mutex_unlock(&t->locks[at % LOCKS]);
        }
        while (!pass && threshold > 0 && (sum += histogram[threshold]) < max)
            threshold--;
    }
}
