#ifndef KITH_CLIENT_CACHE_TIER_H
#define KITH_CLIENT_CACHE_TIER_H
/*
 * Values in this process's memory: the first tier of include/kith/cache.h. Needs only libc.
 *
 * Entries are stored in sets of TIER_WAYS, by the hash of their key. Small counters estimate how often keys were
 * requested recently, including keys that are not cached (TinyLFU: Einziger, Friedman and Manes, 2017; the counters of
 * one key share a cache line). A new value replaces the least requested one in its set only if it is requested more
 * often, so a scan evicts no hot keys. Counters are halved incrementally as others are incremented.
 *
 * Any number of threads; each set has one of a few locks.
 */
#include <stddef.h>
#include <stdint.h>

#define TIER_WAYS 16

struct tier;

/* The arguments are limits; NULL if out of memory. */
struct tier *tier_new(uint32_t entries, size_t bytes);
void tier_free(struct tier *t);

uint64_t tier_hash(const struct tier *t, const void *key, size_t len);

/* Copies up to `size` bytes of the value, and returns its full length. Returns -1 if it is absent or has expired. */
long tier_get(struct tier *t, uint64_t hash, const void *key, size_t len, void *out, size_t size,
              int64_t now_us);
/* The entry expires at `expires_us`, or never for INT64_MAX. The admission policy may reject it. */
void tier_put(struct tier *t, uint64_t hash, const void *key, size_t len, const void *value,
              size_t value_len, int64_t expires_us);
void tier_drop(struct tier *t, uint64_t hash, const void *key, size_t len);
void tier_clear(struct tier *t);
uint32_t tier_count(const struct tier *t);

/* Calls `visit` for up to `max` of the most requested keys, approximately, with a lock held. */
void tier_visit_hottest(struct tier *t, uint32_t max,
                        void (*visit)(void *arg, const void *key, size_t len), void *arg);

#endif
