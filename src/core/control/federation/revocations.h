#ifndef KITH_CONTROL_REVOCATIONS_H
#define KITH_CONTROL_REVOCATIONS_H
/*
 * A node whose key was revoked can no longer act for its cluster, also towards other clusters. Gateways send the list
 * of these nodes, and the other side stores it in the bridge's row. Revocation is permanent, so the list only grows. It
 * has at most REVOCATIONS_MAX entries, the first ones by key.
 */
#include "core/control/federation/bridge_rows.h"

#define REVOCATIONS_MAX 256u

/* Lists this cluster's revoked nodes in `ret`, which must hold REVOCATIONS_MAX ids. Returns their number. */
uint32_t revocations_list_own(const struct turn *t, struct ulid *ret);

bool revocations_has(const struct bridge *b, const struct ulid *node);
/* Adds the nodes that the other side reports as revoked to the bridge's row. */
void revocations_merge(struct context *c, struct turn *t, struct bytes bridge,
                       const struct ulid *nodes, uint32_t n);

#endif
