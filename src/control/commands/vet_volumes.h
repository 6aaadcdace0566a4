#ifndef KITH_CONTROL_VET_VOLUMES_H
#define KITH_CONTROL_VET_VOLUMES_H
/* Whether the volumes and shipped files that an apply mounts could ever be mounted. As vet.h. */
#include "control/commands/vet.h"

bool vet_volumes(const struct catalog *c, const struct apply *request, struct vet_error *err);

#endif
