#ifndef KITH_IMAGE_IMAGE_FILES_H
#define KITH_IMAGE_IMAGE_FILES_H
/* Finds an image in a directory: an OCI layout, or the files of `docker save`. No layer is read. */
#include "workload/image/image_description.h"
#include "workload/image/image_work.h"

struct image_files {
    struct image_description description;
    const char *name;   /* the image's name in the directory, or NULL */
    const char **paths; /* of each layer */
};

/* A NULL `name` selects the only image. `architecture` selects the variant of a multi-platform image. On failure,
 * sets w->why. */
bool image_files_read(struct image_files *ret, struct image_work *w, const char *directory,
                      const char *name, const char *architecture);

#endif
