#ifndef KITH_MESH_HAPROXY_STALE_H
#define KITH_MESH_HAPROXY_STALE_H
/*
 * Responses that this host's HAProxy caches for when a service is unavailable: `fallback: {stale: 1h}`. It caches only
 * responses that are the same for all clients: cacheable responses with status 200 that set no cookie, to GET requests
 * without a cookie or body. Each service has its own cache, because clients choose the host name in their requests. A
 * reload of HAProxy empties the caches.
 *
 * HAProxy stores a response only after a cache lookup. So every request is looked up in a cache that is always empty,
 * and only requests that no instance can serve are looked up in the real one.
 */
#include "core/mesh/mesh.h"

/* Cache size per service. Responses larger than 1/16 of it are not stored. */
#define HAPROXY_STALE_MB 8

/* These write the cache sections, and the rules of a service's frontend. `no_servers` is the ACL condition that no
 * endpoint is available. They write nothing for services without `stale`. */
void haproxy_stale_write_caches(struct buf *out, const struct mesh *m);
void haproxy_stale_write_rules(struct buf *out, const struct mesh_service *s,
                               const char *no_servers);

#endif
