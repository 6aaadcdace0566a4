#ifndef KITH_CONSUL_KEYS_BODY_H
#define KITH_CONSUL_KEYS_BODY_H
/*
 * Parses the JSON of Consul's session/create and txn. Pure, except for jansson's allocations.
 *
 * Rejected with an error message: checks other than serfHealth (which is the node), sessions of another node, and
 * operations that are not on keys.
 */
#include "core/wire/wire.h"
#include "lib/base/arena.h"

#define CONSUL_LOCK_DELAY_MS 15000u /* as Consul */

/* `node`: the name of this host. An empty body is a session with nothing said. 0; or 1, and *why says what to write
 * instead. All in `mem`. */
int consul_read_session(struct session_row *ret, struct bytes body, struct bytes node,
                        struct arena *mem, const char **why);

/* As above. */
int consul_read_txn(struct change_keys *ret, struct bytes body, struct arena *mem,
                    const char **why);

#endif
