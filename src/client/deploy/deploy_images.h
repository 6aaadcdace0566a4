#ifndef KITH_DEPLOY_DEPLOY_IMAGES_H
#define KITH_DEPLOY_DEPLOY_IMAGES_H
/*
 * Builds the images of a Compose project with the local builder, and pushes them. A Dockerfile that the builder
 * cannot build as BuildKit does is refused, or on a host gets the builder image (builder_image.h).
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/deploy/build_sandbox.h"
#include "client/deploy/pushing.h"
#include "formats/compose/translate.h"

struct built_image;

/* The caller sets the first five members, zeroes the rest, and frees everything with image_work_deinit(&work). */
struct deploy_images {
    const char *builder; /* see pushing_parse_builder() */
    bool dry_run;        /* check the builds, but assume the images of the last build */
    const struct build_sandbox *sandbox; /* NULL: this is not a deploy on a host */
    const char *clone_source; /* the stack whose images stand in for missing ones; may be NULL */
    bool may_use_host;        /* the caller acts on needs_host */
    /* The build has failed without an error message, and must be repeated as one on this host. That is chosen for
     * root, if the local builder cannot build a Dockerfile and the user has not named it. */
    bool needs_host;
    struct image_work work;
    struct image_metadata *pushed; /* for struct compose_resolver */
    struct built_image *built;
};

/* Looks up the pushed images, and runs the builds. The cluster is not changed. */
int deploy_images_build(struct connection *conn, struct deploy_images *d, struct bytes stack,
                        const struct translated *services);

/* Adds an image that was opened with d->work. `reference` is borrowed. */
void deploy_images_add(struct deploy_images *d, const struct image_local *image,
                       struct bytes reference);

/* Pushes what was built or added. */
int deploy_images_push(struct connection *conn, struct deploy_images *d);

#endif
