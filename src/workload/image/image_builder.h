#ifndef KITH_IMAGE_IMAGE_BUILDER_H
#define KITH_IMAGE_IMAGE_BUILDER_H
/* The user's docker, podman or buildah. A function that returns false or NULL leaves the reason in w->why. */
#include "formats/compose/builds.h"
#include "workload/image/image_work.h"

#include <jansson.h>

enum builder_kind { BUILDER_DOCKER, BUILDER_PODMAN, BUILDER_BUILDAH, BUILDER_ANY };

struct image_builder {
    enum builder_kind kind;
    const char *help;     /* of its build command, which tells the flags of this version */
    const char *variable; /* NAME=VALUE for its environment, or NULL */
};

/* NULL and the empty text are BUILDER_ANY. False: no builder has this name. */
bool image_builder_parse(enum builder_kind *ret, const char *name);
const char *image_builder_name(enum builder_kind kind);

/* The wanted one, or the first that works. */
bool image_builder_find(struct image_builder *ret, struct image_work *w, enum builder_kind wanted);

/* Whether this builder has a flag for each of the build's keys. */
bool image_builder_check(const struct image_builder *b, struct image_work *w,
                         const struct compose_build *build);

/* Its output goes to standard error. Returns the ID of the image. */
const char *image_builder_build(const struct image_builder *b, struct image_work *w,
                                const struct compose_build *build, const char *platform,
                                bool cached);

/* What image_description_make() takes, with the keys "Id" and, except for buildah, "Size". The caller owns it. */
json_t *image_builder_inspect(enum builder_kind kind, struct image_work *w, const char *image);

/* Writes an image into the empty `directory`: as an OCI layout, or for docker as the files of `docker save`. Docker
 * writes all layers. The others skip those whose diff IDs are in `skipped`, which is ended by NULL. */
bool image_builder_export(enum builder_kind kind, struct image_work *w, const char *id,
                          const char *directory, const char *const *skipped);

#endif
