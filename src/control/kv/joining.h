#ifndef KITH_CONTROL_JOINING_H
#define KITH_CONTROL_JOINING_H
/*
 * A token lets one cluster in, also when two use it at two gateways in the same moment: the peer that decides about
 * keys gives the invitation away (grants.h), with more than half of the voters behind it. The answer is the row; until
 * that has come the other cluster asks again.
 */
#include "state/turn.h"
#include "wire/gen/bridge.h"

struct context;
struct key_store;

/* False: there is no majority. */
bool joining_ask(struct key_store *store, struct context *c, struct turn *t, struct bytes name,
                 const struct bridge_row *row);
/* Message claim_bridge, of another gateway. */
void joining_receive(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in);

#endif
