#ifndef KITH_DOCKER_DOCKER_IMAGES_H
#define KITH_DOCKER_DOCKER_IMAGES_H
/* Moves images between a Docker engine and the cluster. Data must meet the image that has written them, and its tag
 * may have moved since. Both functions return an exit status, and have reported any error on stderr. */
#include "client/deploy/deploy_images.h"
#include "client/docker/docker_project.h"

/* For an import, adds the images that the project's containers have to `images` and p->images, by their IDs, and
 * removes their builds from `services`. --import-volumes still builds. */
int docker_images_choose(struct docker_project *p, struct deploy_images *images,
                         struct translated *services);

/* Loads an OCI layout of this host into the engine, as `name`. */
int docker_images_load(struct docker_engine *e, const char *layout, const char *name);

#endif
