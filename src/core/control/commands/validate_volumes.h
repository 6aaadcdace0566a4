#ifndef KITH_CONTROL_VALIDATE_VOLUMES_H
#define KITH_CONTROL_VALIDATE_VOLUMES_H
/* Checks that the volumes and shipped files of an apply could ever be mounted. See validate.h. */
#include "core/control/commands/validate.h"

bool validate_volumes(const struct catalog *c, const struct apply *request,
                      struct validate_error *err);

#endif
