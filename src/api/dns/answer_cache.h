#ifndef KITH_DNS_ANSWER_CACHE_H
#define KITH_DNS_ANSWER_CACHE_H
/*
 * Caches DNS answers by name and type while the service's row is unchanged in the lookup file, the daemon's
 * memory-mapped table of services. Checking that costs one read of the row's watch word, which changes with the row
 * (daemon/store/lookup_map.h), so the cache needs no notifications.
 *
 * Only existing names are cached, so queries for unknown names evict nothing. Each hash has two slots, and the older
 * entry is evicted. Beyond ANSWER_CACHE_BYTES_MAX the cache is cleared.
 *
 * Pure, except for reading that word. Single-threaded.
 */
#include "api/dns/zone.h"
#include "lib/base/time.h"

#define ANSWER_CACHE_SETS      8192u
#define ANSWER_CACHE_WAYS      2u
#define ANSWER_CACHE_BYTES_MAX ((size_t)64 << 20)
/* Partial answers expire, so that another subset of the endpoints gets served. */
#define ANSWER_CACHE_PARTIAL_US KITH_SEC

struct answer_cache;

struct cached_answer {
    struct answers *answers;
    uint8_t domain, domain_at; /* as in struct query_name */
};

/* A secret seed prevents chosen collisions. */
struct answer_cache *answer_cache_new(uint64_t seed);
void answer_cache_free(struct answer_cache *c); /* accepts NULL */

/* Returns the valid entry for the question's name and type, or NULL. The result is borrowed until the next find or
 * put. */
struct cached_answer *answer_cache_find(struct answer_cache *c, const struct question *q,
                                        const struct lookup_map *map, kith_time now_us);

/* Takes ownership of answer->answers, and returns the new entry. answer->watch_word must point into `map`. */
struct cached_answer *answer_cache_put(struct answer_cache *c, const struct question *q,
                                       const struct lookup_map *map,
                                       const struct zone_answer *answer,
                                       const struct query_name *qname, kith_time now_us);

#endif
