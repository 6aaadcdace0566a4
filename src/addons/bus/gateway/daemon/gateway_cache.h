#ifndef KITH_GATEWAY_CACHE_H
#define KITH_GATEWAY_CACHE_H
/*
 * A gateway's use of the shared cache (rpc/daemon/shared_cache.h). The key is a digest of the function's name with its
 * stack, its version, the version of its service, and the arguments. So no release gets the results of other code.
 */
#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/rpc/daemon/shared_cache.h"
#include "addons/bus/rpc/function_payload.h"

struct cache_lookup { /* The owner embeds it, zeroed but for the first two members. */
    void (*on_done)(struct gateway *g, void *user, const struct bytes *result); /* NULL: a miss */
    void *user;
    struct shared_entry entry;
    struct gateway_request request;
};

struct gateway_cache *gateway_cache_new(void);

/* Creates the stream once this host has a pure function, so that it takes the very first result. */
void gateway_cache_reconcile(struct gateway *g, bool is_new_connection);

/* Returns false, without a callback, if the cache is unavailable. */
bool gateway_cache_get(struct gateway *g, struct cache_lookup *l,
                       const struct declared_handler *handler, const struct function_input *input);
/* Stores the result for an earlier gateway_cache_get(), without waiting. */
void gateway_cache_put(struct gateway *g, const struct cache_lookup *l, struct bytes result);

#endif
