#ifndef KITH_GATEWAY_CACHE_H
#define KITH_GATEWAY_CACHE_H
/*
 * The results of pure functions, which all gateways share in a JetStream stream. The key is a digest of the function's
 * name with its stack, its version, the version of its service, and the arguments. So no release gets the results of
 * other code. The oldest results make room for new ones.
 *
 * The cache is never needed: a call runs its handler if the stream is missing or slow.
 */
#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/rpc/function_payload.h"

struct cache_lookup { /* The owner embeds it, zeroed but for the first two members. */
    void (*on_done)(struct gateway *g, void *user, const struct bytes *result); /* NULL: a miss */
    void *user;
    char key[65];
    struct gateway_request request;
};

struct gateway_cache *gateway_cache_new(void);

/* Returns false, without a callback, if the cache is unavailable. */
bool gateway_cache_get(struct gateway *g, struct cache_lookup *l,
                       const struct declared_handler *handler, const struct function_input *input);
/* Stores the result for an earlier gateway_cache_get(), without waiting. */
void gateway_cache_put(struct gateway *g, const struct cache_lookup *l, struct bytes result);

#endif
