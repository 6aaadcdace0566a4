#ifndef KITH_CONTROL_BRIDGE_STATE_H
#define KITH_CONTROL_BRIDGE_STATE_H
/*
 * Which members are connected to other clusters. Each member writes its own state to table bridge_state when it
 * changes.
 */
#include "core/state/members.h"
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

struct bridge;
struct bridge_link;
struct endpoint_set;
struct context;

/* What this peer is; up NULL: it is not connected. `relays`: the other side says that it calls services through it; for
 * RELAYS_SILENT after it was heard last that still holds. */
void bridge_state_say(struct context *c, struct turn *t, struct bytes bridge,
                      const struct bridge_link *up, bool relays);
/* What a member says; false: nothing, or it does not live. */
bool bridge_state_of(const struct turn *t, const struct member *m, struct bytes bridge,
                     struct bridge_state_row *ret, struct arena *mem);
/* Any that lives is connected. */
bool bridge_state_any(const struct turn *t, const struct members *members, struct bytes bridge);
/* Another one than `self` that is; false: none. */
bool bridge_state_carrier(const struct turn *t, const struct members *members, struct bytes bridge,
                          const struct ulid *self, struct ulid *ret);
/* This one is, and of those that are the first. */
bool bridge_state_first(const struct turn *t, const struct members *members, struct bytes bridge,
                        const struct ulid *self);

/* How much of its processors this cluster has free, as bridge_state_row has it. */
uint32_t bridge_state_free(const struct turn *t, const struct members *members);
/* How far the other clusters are, and how busy, for those that may answer in this one's place. */
void bridge_state_peers(struct endpoint_set *ep, const struct context *c, const struct turn *t,
                        const struct bridge *list, uint32_t n);

#endif
