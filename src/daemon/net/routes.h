#ifndef KITH_SHELL_ROUTES_H
#define KITH_SHELL_ROUTES_H
/*
 * Return routes. The state machine addresses a response to a number, which this module maps to a ROUTER and a routing
 * id. A connection keeps its number while it is in use. The table is bounded: the least recently used route is evicted,
 * and a response to an evicted number is dropped.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

#define ROUTES_MAX     16384           /* connections: above what the descriptors allow */
#define ROUTES_ID_MAX  255             /* bytes of a ZeroMQ routing id */
#define ROUTES_IDLE_US (10 * KITH_MIN) /* longer than any request is answered */

struct routes;

struct routes *routes_new(void);
void routes_free(struct routes *r);

/* The number of this connection, never 0; made when it is new. `socket` tells sockets apart. */
uint64_t routes_number(struct routes *r, uint32_t socket, struct bytes id, kith_time now_us);

/* False: unknown or forgotten. *ret_id is borrowed until the next call. */
bool routes_find(struct routes *r, uint64_t number, uint32_t *ret_socket, struct bytes *ret_id);

void routes_expire(struct routes *r, kith_time now_us); /* forgets those idle for too long */
size_t routes_count(const struct routes *r);

#endif
