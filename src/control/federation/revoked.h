#ifndef KITH_CONTROL_REVOKED_H
#define KITH_CONTROL_REVOKED_H
/*
 * Nodes whose keys were revoked speak for their cluster no longer, to others either: gateways tell them, and the other
 * side keeps them in the bridge's row. A key that was revoked never counts again, so they only become more. At most
 * REVOKED_MAX, the first ones by key.
 */
#include "control/federation/bridge_rows.h"

#define REVOKED_MAX 256u

/* Those of this cluster; room for REVOKED_MAX. */
uint32_t revoked_own(const struct turn *t, struct ulid *ret);

bool revoked_has(const struct bridge *b, const struct ulid *node);
/* The other side said so: writes those that are new. */
void revoked_take(struct context *c, struct turn *t, struct bytes bridge, const struct ulid *nodes,
                  uint32_t n);

#endif
