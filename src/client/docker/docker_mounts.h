#ifndef KITH_DOCKER_DOCKER_MOUNTS_H
#define KITH_DOCKER_DOCKER_MOUNTS_H
/*
 * Decides what becomes of each mount of a Docker project. Mounts are matched by service and target, so the data come
 * from where the container really has them. Only a volume that no container mounts is found by its name.
 */
#include "client/docker/docker_project.h"

/* Adds a named volume to mounts->stack for each anonymous one that can be imported. The translation then mounts it. */
void docker_mounts_name_anonymous(struct docker_project *p, const struct translated *services,
                                  struct deployed_mounts *mounts);

/* Fills p->data and p->shipped_files, and refuses what cannot be imported. For an import, it prints a row for each
 * mount. Returns an exit status. */
int docker_mounts_plan(struct docker_project *p, const struct translated *services);

/* Returns a size such as 52 MiB, in `mem`. */
const char *docker_mounts_print_size(uint64_t bytes, struct arena *mem);

#endif
