#ifndef KITH_BUS_SHARED_CACHE_H
#define KITH_BUS_SHARED_CACHE_H
/*
 * The messages with which replicas share the results of pure functions, in the JetStream stream BUS_CACHE. The oldest
 * results make room for new ones. The cache is never needed: a call runs if the stream is missing or slow.
 *
 * A gateway's entries are at BUS_CACHE_PUT DIGEST. Those of a `run: {function}` are at BUS_CACHE_PUT SERVICE.DIGEST,
 * which is all that the servers let that service read and write. It may not create the stream, so the process beside
 * each server does (addons/bus/server/bus_meter.h).
 */
#include "addons/bus/nats/nats.h"
#include "addons/bus/rpc/call_cache.h"

#define SHARED_CACHE_LOOKUP_US (500 * KITH_MS)
#define SHARED_CACHE_PAUSE_US  (2 * KITH_SEC) /* without lookups, after one got no response */

struct shared_entry {
    char lookup_subject[192];
};

/* `service` is NULL for a gateway. `secret` must differ for other code. */
void shared_cache_locate(struct shared_entry *ret, const char *service, struct bytes secret,
                         struct call_key key);

/* These borrow their arguments. The response to a lookup is the result, unless it has a status. */
struct nats_message shared_cache_lookup(const struct shared_entry *e);
struct nats_message shared_cache_store(const struct shared_entry *e, struct bytes result);

/* The request that creates the stream. It may be repeated. */
struct nats_message shared_cache_create(const struct nats *n);

#endif
