#ifndef KITH_CMD_KITH_DEPLOY_IMAGES_H
#define KITH_CMD_KITH_DEPLOY_IMAGES_H
/* The built and pushed images of `kith deploy`. Functions return a status of `kith`, and have reported a failure. */
#include "cmd/kith/deploy/pushing.h"
#include "compose/translate.h"

struct built_image;

struct deploy_images { /* a zeroed one is valid; image_work_deinit() frees it */
    struct image_work work;
    struct image_facts *pushed; /* for struct compose_resolver */
    struct built_image *built;
    uint32_t built_n;
};

/* Looks up the pushed images, and does the builds, except in a dry run. The cluster is not changed. */
int deploy_images_build(struct kith *k, struct deploy_images *d, struct bytes stack,
                        const struct translated *services);
/* Pushes what was built. */
int deploy_images_push(struct kith *k, struct deploy_images *d);

#endif
