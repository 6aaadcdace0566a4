#ifndef KITH_CONSUL_QUERY_BODY_H
#define KITH_CONSUL_QUERY_BODY_H
/*
 * Parses a prepared query from a Consul client. Token is ignored, because reading needs none here. Rejected with an
 * error message: Session, Connect and IgnoreCheckIDs; Near with a node other than the queried one; Failover to
 * peerings.
 */
#include "core/wire/wire.h"
#include "lib/base/arena.h"

/* Returns 0, or 1 with an error message in *why. The result is allocated in `mem`. */
int consul_read_query(struct prepared_query *ret, struct bytes body, struct arena *mem,
                      const char **why);

#endif
