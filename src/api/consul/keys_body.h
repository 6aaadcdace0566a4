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

#define CONSUL_LOCK_DELAY_MS 15000u /* Consul's default */

/*
 * Both return 0, or 1 with an error message in *why. Results are allocated in `mem`.
 *
 * `node` is the name of this host. An empty body gives a session with the defaults.
 */
int consul_read_session(struct session_row *ret, struct bytes body, struct bytes node,
                        struct arena *mem, const char **why);

int consul_read_txn(struct change_keys *ret, struct bytes body, struct arena *mem,
                    const char **why);

#endif
