#ifndef KITH_CONTROL_APPROVALS_H
#define KITH_CONTROL_APPROVALS_H
/*
 * Finds what an administrator has approved for a stack: host paths, privileges, backups, secrets of the cluster, and
 * the volumes and networks of other stacks.
 *
 * A service gets those only from someone who holds their permissions, so its target version is the record of the
 * approval. Everyone who may release the stack may keep them, whatever their roles are. A version that drops one
 * withdraws its approval.
 */
#include "core/control/catalog/catalog.h"

/* Returns the version whose values `next` may keep, as target_spec() does. NULL if the service is new, has been
 * removed, or is not in the stack that `next` names. */
const struct service_spec *approvals_find(const struct catalog *c, const struct service_spec *next);

#endif
