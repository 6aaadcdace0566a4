#ifndef KITH_SHELL_ROUTES_H
#define KITH_SHELL_ROUTES_H
/*
 * Return routes. The state machine addresses a response to a number, which this module maps to a ROUTER and a routing
 * id. A connection keeps its number while it is in use. The table is bounded: the least recently used route is evicted,
 * and a response to an evicted number is dropped.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

#define ROUTES_MAX     16384           /* more connections than the descriptor limit allows */
#define ROUTES_ID_MAX  255             /* bytes of a ZeroMQ routing id */
#define ROUTES_IDLE_US (10 * KITH_MIN) /* longer than any request takes */

struct routes;

struct routes *routes_new(void);
void routes_free(struct routes *r);

/* Returns the connection's route number, never 0, and creates it if necessary. `socket` identifies the ROUTER. */
uint64_t routes_get_or_add(struct routes *r, uint32_t socket, struct bytes id, kith_time now_us);

/* Returns false if the route is unknown or was evicted. *ret_id is valid until the next call. */
bool routes_find(struct routes *r, uint64_t number, uint32_t *ret_socket, struct bytes *ret_id);

void routes_expire(struct routes *r, kith_time now_us); /* evicts idle routes */
size_t routes_count(const struct routes *r);

#endif
