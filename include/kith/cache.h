#ifndef KITH_CACHE_H
#define KITH_CACHE_H
/*
 * A two-tier cache. Values that this process read recently are in its own memory. All others are in a Redis (6 or
 * later) that runs as a service of the cluster. When a value expires or another process changes it, the local copy is
 * invalidated within about a millisecond (Redis's CLIENT TRACKING).
 *
 *     struct kith_cache *c = kith_cache_open(k, "cache", NULL);
 *     char page[4096];
 *     long n = kith_cache_get(c, "page/7", 6, page, sizeof(page));
 *     if (n < 0)
 *         kith_cache_set(c, "page/7", 6, page, n = make_page(page), 60000);
 *
 * While Redis is unreachable, every read is an immediate miss, and the library reconnects once a second. Any number of
 * threads can share a handle; a child of fork() must open its own. Part of libkith; needs only libc.
 */
#include "kith/kith.h"

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct kith_cache;

struct kith_cache_options { /* Fields that are 0 or NULL get their defaults. */
    uint32_t entries;       /* Limit of local entries. Default: 65536. */
    size_t bytes;           /* Limit of local keys and values. Default: 64 MiB. */
    int timeout_ms; /* Redis counts as down after this long without a response. Default: 500. */
    const char *password; /* Redis's requirepass. Default: none. */
    /* The Redis key under which processes share their list of hot keys; "" disables that. Default: "kith:warm". */
    const char *warm;
};

/* Looks up `service` through `k`, which must stay open. Prefetches the hot keys, which processes record once a
 * minute and when they close. Returns NULL if out of memory. */
struct kith_cache *kith_cache_open(struct kith_reader *k, const char *service,
                                   const struct kith_cache_options *options);
void kith_cache_close(struct kith_cache *c); /* No other thread may be using the handle. */

/* Copies up to `size` bytes of the value. Returns its full length, or -1 on a miss. */
long kith_cache_get(struct kith_cache *c, const void *key, size_t key_len, void *out, size_t size);
/* Both return 0 once Redis has confirmed, or -1 if it is unreachable or refuses. With a ttl_ms of 0, the value stays
 * until Redis evicts it. */
int kith_cache_set(struct kith_cache *c, const void *key, size_t key_len, const void *value,
                   size_t value_len, int64_t ttl_ms);
int kith_cache_remove(struct kith_cache *c, const void *key, size_t key_len);

struct kith_cache_figures {       /* Statistics since the cache was opened. */
    uint64_t here, there, absent; /* kith_cache_get(): local hits, Redis hits, misses. */
    uint32_t entries;             /* Current number of local entries. */
    int connected;
};

/* Returns the statistics in *ret. */
void kith_cache_read(struct kith_cache *c, struct kith_cache_figures *ret);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
