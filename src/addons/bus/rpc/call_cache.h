#ifndef KITH_CALLS_CALL_CACHE_H
#define KITH_CALLS_CALL_CACHE_H
/*
 * Caches the results of pure functions, so that a repeated call needs no request. The key is the function's name and
 * version and its arguments, regardless of the order of their names. So a new version starts with no results. When the
 * cache is full, the least recently used result is evicted.
 */
#include "lib/base/bytes.h"

#include <jansson.h>

struct call_cache;

struct call_cache *call_cache_new(size_t bytes); /* Capacity for keys and results. */
void call_cache_free(struct call_cache *c);      /* Accepts NULL. */

/* Returns the result's text, valid until the next call; empty on a miss. */
struct bytes call_cache_get(struct call_cache *c, const char *function, const char *version,
                            const json_t *arguments);
void call_cache_put(struct call_cache *c, const char *function, const char *version,
                    const json_t *arguments, struct bytes result);

#endif
