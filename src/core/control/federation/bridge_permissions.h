#ifndef KITH_CONTROL_BRIDGE_PERMISSIONS_H
#define KITH_CONTROL_BRIDGE_PERMISSIONS_H
/*
 * Role-based access control for a remote cluster. The cluster behind the bridge (cluster peering) NAME is a principal
 * with the role bridge:NAME. The role is checked in addition to exports and data residency rules (egress_policy.h), so
 * it can only restrict. The remote cluster needs these permissions:
 *
 * - to discover a service: see service:NAME
 * - to call a service through gateways: write service:NAME
 * - to read a key, receive a topic or copy a stream: read key:NAME, topic:NAME or stream:NAME
 * - to send to a queue: write stream:NAME
 *
 * The remote cluster's own objects are checked under their local names:
 *
 * - to deliver its topic or stream here: write topic:NAME@CLUSTER or stream:NAME@CLUSTER
 * - to receive this cluster's messages in its queue: read stream:NAME@CLUSTER
 *
 * Roles do not restrict the replication of a realm (a failover group, realms.h), because a standby cluster could not
 * take over with a partial copy.
 */
#include "core/auth/rolebook.h"
#include "core/control/federation/bridge_rows.h"

/* Whether the other cluster's role grants the permission on this cluster's object `name`. */
bool bridge_role_allows(const struct rolebook *roles, struct bytes bridge,
                        enum access_permission permission, enum object_kind kind,
                        struct bytes name);
/* As bridge_role_allows(), for the other cluster's own object NAME@CLUSTER. */
bool bridge_role_allows_remote(const struct rolebook *roles, struct bytes bridge,
                               enum access_permission permission, enum object_kind kind,
                               struct bytes name);

/* For `kith auth can`: evaluates realms, the role, exports and residency rules together. `need` must name a single
 * object. Appends one sentence to `text`. *ret names a role only if one of its rules decided. */
void bridge_permissions_explain(const struct context *c, const struct turn *t,
                                const struct bridge *bridge, const struct access_rule *need,
                                struct authority_verdict *ret, struct buf *text);

#endif
