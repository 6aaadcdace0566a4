#ifndef KITH_CONTROL_BRIDGE_PERMISSIONS_H
#define KITH_CONTROL_BRIDGE_PERMISSIONS_H
/*
 * Another cluster is a principal with the role bridge:NAME (core/auth/rolebook.h), and may() authorizes what it
 * requests or sends. This applies in addition to exports and residency rules (may_leave.h), so a role can only
 * restrict.
 *
 *   discovers a service      see service:NAME        calls it through gateways   write service:NAME
 *   reads a key              read key:NAME           receives a topic            read topic:NAME
 *   has a copy of a stream   read stream:NAME        sends to a queue            write stream:NAME
 *
 * The other cluster's own objects are checked under the names that they have here:
 *
 *   its messages arrive here      write topic:NAME@CLUSTER      its stream is copied here   write stream:NAME@CLUSTER
 *   its queue receives what is sent here                        read stream:NAME@CLUSTER
 *
 * A realm is a separate agreement, and no role restricts its copy: a partial copy could not be taken over.
 */
#include "core/auth/rolebook.h"
#include "core/control/federation/bridge_rows.h"

/* Whether the other cluster's role grants the permission on this cluster's object `name`. */
bool bridge_role_allows(const struct rolebook *roles, struct bytes bridge,
                        enum access_right permission, enum object_kind kind, struct bytes name);
/* As bridge_role_allows(), for the other cluster's own object NAME@CLUSTER. */
bool bridge_role_allows_remote(const struct rolebook *roles, struct bytes bridge,
                               enum access_right permission, enum object_kind kind,
                               struct bytes name);

/* For `kith can`: evaluates realms, the role, exports and residency rules together. `need` must name a single
 * object. Appends one sentence to `text`. *ret names a role only if one of its rules decided. */
void bridge_permissions_explain(const struct context *c, const struct turn *t,
                                const struct bridge *bridge, const struct access_rule *need,
                                struct authority_verdict *ret, struct buf *text);

#endif
