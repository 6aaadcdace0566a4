#ifndef KITH_CALLS_CALL_CACHE_H
#define KITH_CALLS_CALL_CACHE_H
/*
 * Caches the results of pure functions. The key is the function's name and version and its arguments, regardless of the
 * order of their names.
 *
 * Eviction is GreedyDual-Size. Each use gives a result a priority: its computing time per byte, plus the priority of
 * the last evicted result. The lowest priority is evicted first. So costly results stay longest, but not forever, and
 * among equal costs the least recently used one goes.
 */
#include "addons/bus/rpc/function_book.h"
#include "lib/base/time.h"

struct call_cache;

struct call_key {
    const struct function_spec *function;
    const json_t *arguments; /* NULL: they are binary */
    struct bytes binary;
};

/* Replaces *out with a text that is equal for equal keys. */
void call_key_print(struct buf *out, struct call_key key);

struct call_cache *call_cache_new(size_t bytes); /* Capacity for keys and results. */
void call_cache_free(struct call_cache *c);      /* Accepts NULL. */

/* Returns false on a miss. The result may be empty, and is valid until the cache is next changed. */
bool call_cache_get(struct call_cache *c, struct call_key key, struct bytes *ret);
void call_cache_put(struct call_cache *c, struct call_key key, struct bytes result,
                    kith_time cost_us);

/* Drops the results of all versions that are not in the book. */
void call_cache_retain(struct call_cache *c, const struct function_book *b);

#endif
