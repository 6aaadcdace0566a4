#ifndef KITH_CONTROL_CLONED_VOLUMES_H
#define KITH_CONTROL_CLONED_VOLUMES_H
/*
 * Creates and removes the volumes that an operation lists in row.clone. Each step is called until it returns true.
 * They remove only what this operation has created, which they recognize by its id.
 */
#include "core/control/operations/operation.h"

/* Takes one snapshot of each copy set, and clones the volumes. On an error it fails the operation. */
bool cloned_volumes_create(struct operation *op);
/* The clones do not need them once they exist. */
bool cloned_volumes_remove_snapshots(struct operation *op);
/* It waits while a service mounts one. */
bool cloned_volumes_remove(struct operation *op);

/* Whether the operation has created the volume with this id for that entry of its plan. */
bool cloned_volumes_has_id(const struct operation_row *row, uint32_t index, const struct ulid *id);

#endif
