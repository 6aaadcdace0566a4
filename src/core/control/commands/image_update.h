#ifndef KITH_CONTROL_IMAGE_UPDATE_H
#define KITH_CONTROL_IMAGE_UPDATE_H
/*
 * The release of a scheduled update: the services of the live release as they run, with a new digest for one image.
 * Nothing is translated again, so pending variables stay pending. It is authorized and audited as a request of the role
 * deploy:STACK, and fails and is reverted as any other release.
 */
#include "core/control/stacks/sources.h"

struct control;

struct image_update {
    struct control *control;
    struct turn *turn;
    struct arena *mem;
    const struct release_row *live;
    struct stack_row source;
    struct service_spec *specs;
    uint32_t specs_n;
};

/* Reads the live release into *u, whose first three members the caller has set. Returns why updates are paused, or
 * NULL. */
const char *image_update_begin(struct image_update *u, struct bytes stack);
/* Whether an image of the source has a tag in a registry, and the schedule covers a service that runs it. */
bool image_update_covers(const struct image_update *u, const struct update_schedule *schedule,
                         const struct image_metadata *image);
/* Replaces `current`, an image of the source. Returns why that was refused, or NULL with the release's id in *ret. */
const char *image_update_release(struct image_update *u, const struct image_metadata *current,
                                 const struct image_metadata *next, struct ulid *ret);

#endif
