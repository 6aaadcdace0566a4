#ifndef KITH_CMD_IMAGE_JSON_H
#define KITH_CMD_IMAGE_JSON_H
/*
 * JSON about images: what a layout says about the one in it (OCI image specification 1.0: image-layout, manifest and
 * config), and the calls that containers may make, out of the profile of containers-common (seccomp.json).
 */
#include "base/buf.h"
#include "runtime/images.h"
#include "wire/gen/run.h"

#include <limits.h>

/* The image in a layout that has one. 0, or 1 with the reason in *why. What *ret points to lies in mem. */
int image_json_config(struct image_config *ret, char digest[IMAGES_DIGEST_MAX], const char *layout,
                      struct arena *mem, struct buf *why);

/* The profile at `path` for this machine and the capabilities that containers have, as runc wants it. As above. */
int image_json_seccomp(struct buf *out, const char *path, uint64_t capabilities, struct buf *why);

#endif
