#ifndef KITH_IMAGE_IMAGE_FILES_H
#define KITH_IMAGE_IMAGE_FILES_H
/* Finds an image in a directory: an OCI layout, or the files of `docker save`. No layer is read. */
#include "workload/image/image_description.h"
#include "workload/image/image_work.h"

struct image_files {
    struct image_description description;
    const char *name;   /* that it has there; NULL: none */
    const char **paths; /* of each layer */
};

/* `name` NULL: the only image. Of an image for several architectures it takes this one. False: w->why. */
bool image_files_read(struct image_files *ret, struct image_work *w, const char *directory,
                      const char *name, const char *architecture);

#endif
