#ifndef KITH_IMAGE_IMAGE_BUILDER_H
#define KITH_IMAGE_IMAGE_BUILDER_H
/* The user's docker, podman or buildah. A function that returns false or NULL leaves the reason in w->why. */
#include "formats/compose/builds.h"
#include "workload/image/image_work.h"

#include <jansson.h>
#include <limits.h>

enum builder_kind { BUILDER_DOCKER, BUILDER_PODMAN, BUILDER_BUILDAH, BUILDER_ANY };

/* Versions order the builders by what they support in a Dockerfile. podman has the version of its buildah. */
#define BUILDAH_VERSION(major, minor) ((major)*1000u + (minor))
#define BUILDER_CLASSIC               1u /* Docker without BuildKit */
#define BUILDER_BUILDKIT              UINT_MAX

struct image_builder {
    enum builder_kind kind;
    unsigned version;
    bool uses_chroot; /* instead of an OCI runtime, for RUN */
    const struct image_launcher
        *launcher;        /* must be w->launcher while the builder or its images are used */
    const char *help;     /* output of `build --help`, which lists the supported flags */
    const char *variable; /* NAME=VALUE for its environment, or NULL */
};

/* NULL and "" mean BUILDER_ANY. Returns false for an unknown name. */
bool image_builder_parse(enum builder_kind *ret, const char *name);
const char *image_builder_name(enum builder_kind kind);

/* Returns a text such as "buildah 1.28". */
const char *image_builder_describe(const struct image_builder *b, struct arena *mem);

/* Checks that the builder works, and finds its version and flags. */
bool image_builder_probe(struct image_builder *ret, struct image_work *w, enum builder_kind kind);
/* Probes the wanted builder or, for BUILDER_ANY, finds the first that works. */
bool image_builder_find(struct image_builder *ret, struct image_work *w, enum builder_kind wanted);

/* Whether the option names a cache in a form that only Docker accepts. The image is the same without it. */
bool image_builder_omits(const struct image_builder *b, const struct build_option *option);

/* Checks that the build context is accessible, and that the builder has a flag for each of the build's options. */
bool image_builder_check(const struct image_builder *b, struct image_work *w,
                         const struct compose_build *build);

/* Returns the ID of the image. The builder's output goes to standard error. */
const char *image_builder_build(const struct image_builder *b, struct image_work *w,
                                const struct compose_build *build, const char *platform,
                                bool cached);

/* Returns input for image_description_make(), with the keys "Id" and, except for buildah, "Size". The caller owns
 * it. */
json_t *image_builder_inspect(enum builder_kind kind, struct image_work *w, const char *image);

/* Writes an image into the empty `directory`: as an OCI layout, or for docker as the files of `docker save`. Docker
 * writes all layers. The others skip the diff IDs in the NULL-terminated list `skipped`. */
bool image_builder_export(enum builder_kind kind, struct image_work *w, const char *id,
                          const char *architecture, const char *directory,
                          const char *const *skipped);

#endif
