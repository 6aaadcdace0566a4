#ifndef KITH_CONSUL_QUERY_BODY_H
#define KITH_CONSUL_QUERY_BODY_H
/*
 * Reads a prepared query as Consul's clients send it. Token is passed over: reading needs none here. Refused, with
 * words: Session, Connect and IgnoreCheckIDs; Near of another node than the one that is asked; Failover to peerings.
 */
#include "base/arena.h"
#include "wire/wire.h"

/* 0; or 1, and *why says what to write instead. All in `mem`. */
int consul_read_query(struct prepared_query *ret, struct bytes body, struct arena *mem,
                      const char **why);

#endif
