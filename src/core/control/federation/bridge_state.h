#ifndef KITH_CONTROL_BRIDGE_STATE_H
#define KITH_CONTROL_BRIDGE_STATE_H
/*
 * The connection status of bridges (peerings with remote clusters, bridges.h). Each member publishes in table
 * bridge_state whether it is connected, so any host can find a gateway to the remote cluster.
 */
#include "core/state/members.h"
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

struct bridge;
struct bridge_link;
struct endpoint_set;
struct context;

/* Updates this host's row. `up` is NULL if it is not connected. `relays` means that the other side calls services
 * through this host; the flag stays set for RELAYS_LINGER after a disconnect. */
void bridge_state_publish(struct context *c, struct turn *t, struct bytes bridge,
                          const struct bridge_link *up, bool relays);
/* Reads a member's row. Returns false if it has none or is not alive. */
bool bridge_state_read(const struct turn *t, const struct member *m, struct bytes bridge,
                       struct bridge_state_row *ret, struct arena *mem);
/* Whether any live member is connected. */
bool bridge_state_is_up(const struct turn *t, const struct members *members, struct bytes bridge);
/* Finds a connected member other than `self`. Returns false if there is none. */
bool bridge_state_find_connected(const struct turn *t, const struct members *members,
                                 struct bytes bridge, const struct ulid *self, struct ulid *ret);
/* Whether `self` ranks first among the connected members. */
bool bridge_state_is_top_ranked(const struct turn *t, const struct members *members,
                                struct bytes bridge, const struct ulid *self);

/* Returns this cluster's free CPU in percent, plus 1; 0 if unknown. */
uint32_t bridge_state_free_cpu(const struct turn *t, const struct members *members);
/* Passes the round-trip time and free CPU of the remote clusters to failover.h. */
void bridge_state_update_failover(struct endpoint_set *ep, const struct context *c,
                                  const struct turn *t, const struct bridge *list, uint32_t n);

#endif
