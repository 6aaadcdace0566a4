#ifndef KITH_IMAGE_IMAGE_DOCKER_STORE_H
#define KITH_IMAGE_IMAGE_DOCKER_STORE_H
/*
 * Reads one layer out of Docker's overlay2 storage, because `docker save` can only export whole images.
 *
 * Docker keeps each layer's files, and its tar headers in the format of github.com/vbatts/tar-split. Together they give
 * the original archive. This is not a supported interface, and only root or a rootless Docker's user may read it. So
 * the caller verifies the diff ID, and falls back on `docker save`.
 */
#include "workload/image/image_description.h"
#include "workload/image/image_work.h"

/* Derives Docker's data directory from an entry of `docker image inspect`. Returns NULL for other storage drivers. */
const char *image_docker_store_find(const json_t *inspected, struct arena *mem);

/* Returns the path of a temporary tar archive. NULL: the layer cannot be read. */
const char *image_docker_store_export(struct image_work *w, const char *store,
                                      const struct image_description *image, uint32_t position);

#endif
