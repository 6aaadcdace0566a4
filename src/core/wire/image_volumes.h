#ifndef KITH_WIRE_IMAGE_VOLUMES_H
#define KITH_WIRE_IMAGE_VOLUMES_H
/* The slot mounts that `kith apply` adds for the VOLUMEs of an image. No file states them, so every update has to take
 * them from the current version. New lists and mounts are allocated in `mem`. */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

/* Begins the name of such a mount. */
#define IMAGE_VOLUMES_PREFIX "image."

bool image_volumes_is_mount(const struct mount_spec *mount);

/* Appends a copy of `mount`. Returns false if it is invalid, or if there is no room. */
bool image_volumes_add(struct container_spec *container, const struct mount_spec *mount,
                       struct arena *mem);

/* Adds those of `current` that no mount of `next` covers. Returns whether it added any. */
bool image_volumes_keep(struct container_spec *next, const struct container_spec *current,
                        struct arena *mem);

#endif
