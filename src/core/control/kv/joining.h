#ifndef KITH_CONTROL_JOINING_H
#define KITH_CONTROL_JOINING_H
/*
 * Ensures that a token admits only one cluster, even if two use it concurrently at two gateways. The proposer for keys
 * grants the invitation (grants.h), with a majority of the voters. The response is the row; until it arrives, the other
 * cluster repeats its request.
 */
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

struct context;
struct key_store;

/* Proposes the bridge's row. Returns false if no majority is alive. */
bool joining_propose(struct key_store *store, struct context *c, struct turn *t, struct bytes name,
                     const struct bridge_row *row);
/* Handles claim_bridge from another gateway. */
void joining_receive(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in);

#endif
