#ifndef KITH_CONTROL_BRIDGE_GRANT_H
#define KITH_CONTROL_BRIDGE_GRANT_H
/*
 * A bridge is a link to another cluster, set up with an invitation token. This module ensures that a token admits only
 * one cluster, even if two use it concurrently at two gateways. The Paxos proposer grants the invitation (grants.h),
 * with a majority of the voters. The result is the bridge's row; until it arrives, the other cluster repeats its
 * request.
 */
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

struct context;
struct key_store;

/* Proposes the bridge's row. Returns false if no majority is alive. */
bool bridge_grant_propose(struct key_store *store, struct context *c, struct turn *t,
                          struct bytes name, const struct bridge_row *row);
/* Handles claim_bridge from another gateway. */
void bridge_grant_on_request(struct key_store *store, struct context *c, struct turn *t,
                             const struct incoming *in);

#endif
