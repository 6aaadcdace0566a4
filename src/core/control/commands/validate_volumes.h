#ifndef KITH_CONTROL_VALIDATE_VOLUMES_H
#define KITH_CONTROL_VALIDATE_VOLUMES_H
/* Validates the storage settings of an apply: volume mounts, uploaded files, backups, snapshots and standby copies.
 * Returns as validate_apply() in validate.h. */
#include "core/control/commands/validate.h"

bool validate_volumes(const struct catalog *c, const struct apply *request,
                      struct validate_error *err);

#endif
