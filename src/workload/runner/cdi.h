#ifndef KITH_RUNNER_CDI_H
#define KITH_RUNNER_CDI_H
/* Gives a container the devices that it requests through the Container Device Interface, such as nvidia.com/gpu=0
 * (workload/image/image_cdi.h). */
#include "workload/runtime/container.h"

/* Adds the devices' nodes, mounts, variables and hooks to `plan`, the input of the container's OCI configuration,
 * which already lists its other devices and mounts. Adds their groups to `user`. A node or mount replaces any
 * existing entry at the same path. Returns 0, or CHILD_HOST_ERROR with the reason in `why`. */
int cdi_apply(const struct container_spec *spec, struct container_plan *plan,
              struct container_user *user, struct arena *mem, char *why, size_t why_size);

#endif
