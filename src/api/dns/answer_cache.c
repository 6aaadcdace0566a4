#include "api/dns/answer_cache.h"

#include "lib/base/mem.h"

#include <string.h>

struct entry {
    uint64_t hash;
    const uint64_t *watch_word; /* valid only in the map of `generation` */
    uint64_t watch_value, generation;
    kith_time expires_us;
    size_t size;
    struct cached_answer cached;
    uint16_t type;
    uint8_t name_len;
    uint8_t name[];
};

struct answer_cache {
    struct entry *entries[ANSWER_CACHE_SETS][ANSWER_CACHE_WAYS]; /* the newer one first */
    size_t bytes;
    uint64_t seed;
};

struct answer_cache *answer_cache_new(uint64_t seed)
{
    struct answer_cache *c = mem_alloc(sizeof(*c));

    c->seed = seed;
    return c;
}

static void drop_entry(struct answer_cache *c, struct entry **slot)
{
    struct entry *e = *slot;

    *slot = NULL;
    if (!e)
        return;
    c->bytes -= e->size;
    mem_free(e->cached.answers);
    mem_free(e);
}

static void drop_all(struct answer_cache *c)
{
    for (size_t i = 0; i < ANSWER_CACHE_SETS; i++) {
        for (size_t k = 0; k < ANSWER_CACHE_WAYS; k++)
            drop_entry(c, &c->entries[i][k]);
    }
}

void answer_cache_free(struct answer_cache *c)
{
    if (!c)
        return;
    drop_all(c);
    mem_free(c);
}

static uint64_t hash_of(const struct answer_cache *c, const struct question *q)
{
    return lookup_mix(lookup_hash_text(c->seed ^ q->type, (const char *)q->lower, q->name_len));
}

static bool entry_matches(const struct entry *e, const struct question *q, uint64_t hash)
{
    return e && e->hash == hash && e->type == q->type && e->name_len == q->name_len &&
           memcmp(e->name, q->lower, q->name_len) == 0;
}

static bool is_entry_valid(const struct entry *e, const struct lookup_map *map, kith_time now_us)
{
    return e->generation == map->generation &&
           lookup_get_acquire(e->watch_word) == e->watch_value && now_us < e->expires_us;
}

struct cached_answer *answer_cache_find(struct answer_cache *c, const struct question *q,
                                        const struct lookup_map *map, kith_time now_us)
{
    uint64_t hash = hash_of(c, q);
    struct entry **set = c->entries[hash % ANSWER_CACHE_SETS];

    for (size_t k = 0; k < ANSWER_CACHE_WAYS; k++) {
        if (!entry_matches(set[k], q, hash))
            continue;
        if (is_entry_valid(set[k], map, now_us))
            return &set[k]->cached;
        drop_entry(c, &set[k]);
        return NULL;
    }
    return NULL;
}

struct cached_answer *answer_cache_put(struct answer_cache *c, const struct question *q,
                                       const struct lookup_map *map,
                                       const struct zone_answer *answer,
                                       const struct query_name *qname, kith_time now_us)
{
    size_t size = sizeof(struct entry) + q->name_len + answer->answers->size;
    uint64_t hash = hash_of(c, q);
    struct entry **set = c->entries[hash % ANSWER_CACHE_SETS];
    struct entry *e = mem_alloc(sizeof(*e) + q->name_len);

    *e = (struct entry){
        .hash = hash,
        .watch_word = answer->watch_word,
        .watch_value = answer->watch_value,
        .generation = map->generation,
        .expires_us = answer->partial ? now_us + ANSWER_CACHE_PARTIAL_US : KITH_NEVER,
        .size = size,
        .cached = {answer->answers, (uint8_t)qname->domain, qname->domain_at},
        .type = q->type,
        .name_len = q->name_len,
    };
    memcpy(e->name, q->lower, q->name_len);
    if (c->bytes + size > ANSWER_CACHE_BYTES_MAX)
        drop_all(c);
    drop_entry(c, &set[1]);
    set[1] = set[0];
    set[0] = e;
    c->bytes += size;
    return &e->cached;
}
