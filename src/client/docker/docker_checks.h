#ifndef KITH_DOCKER_DOCKER_CHECKS_H
#define KITH_DOCKER_DOCKER_CHECKS_H
/* Finds what would make a deploy or an import lose data: data that are overlooked, a second writer, another project
 * that shares something, and Compose files that no longer describe what runs. */
#include "client/docker/docker_project.h"

/* Call after docker_mounts_plan(). Most findings go to docker_project_refuse(). Returns an exit status. */
int docker_checks_run(struct docker_project *p, const struct translated *services);

/* Returns a running container of any project that can write to these data, or NULL. */
const struct docker_container *docker_checks_find_writer(const struct docker_project *p,
                                                         const struct docker_data *data);

#endif
