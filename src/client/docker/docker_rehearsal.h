#ifndef KITH_DOCKER_DOCKER_REHEARSAL_H
#define KITH_DOCKER_DOCKER_REHEARSAL_H
/*
 * Makes the services of `kith import docker --rehearse`, which run beside the project in Docker. They are isolated as
 * in any rehearsal (core/control/commands/isolated_spec.h). All their volumes are their own, and each host path that
 * they write to is replaced by a copy.
 */
#include "client/docker/docker_project.h"

#define DOCKER_REHEARSAL_SUFFIX "-import" /* of the name of its stack */

/* Fails if a service could still affect the project. Returns an exit status, and has reported any error on stderr. */
int docker_rehearsal_isolate(struct docker_project *p, struct translated *services);

#endif
