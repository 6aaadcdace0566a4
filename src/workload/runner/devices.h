#ifndef KITH_RUNNER_DEVICES_H
#define KITH_RUNNER_DEVICES_H
/* Finds the device nodes of this host that a container gets: those that it names by path, or all if privileged. */
#include "workload/runtime/container.h"

/* A directory selects all devices below it. Returns 0 with the list in `mem`, or CHILD_HOST_ERROR with the reason in
 * `why`. */
int devices_find(const struct container_spec *spec, const struct container_device **ret,
                 uint32_t *ret_n, struct arena *mem, char *why, size_t why_size);

#endif
