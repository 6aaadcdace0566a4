#ifndef KITH_CMD_IMAGE_JSON_H
#define KITH_CMD_IMAGE_JSON_H
/*
 * JSON about images: an OCI layout's description of its image (OCI image specification 1.0: image-layout, manifest and
 * config), and the system calls that containers may make, from the profile of containers-common (seccomp.json).
 */
#include "core/wire/gen/run.h"
#include "lib/base/buf.h"
#include "workload/runtime/images.h"

#include <limits.h>

/* Digests are 64 hexadecimal digits of SHA-256. */
struct image_layer {
    const char *blob;    /* of the file as it is stored */
    const char *diff_id; /* of the uncompressed tar */
};

struct image_manifest {
    const char *digest, *config_digest;
    const char *architecture; /* as Go names it; empty if the image names none */
    struct image_config config;
    const struct image_layer *layers; /* the lowest first */
    uint32_t layers_n;                /* at most IMAGES_LAYERS_MAX */
};

/* The image in a layout that has one. 0, or 1 with the reason in *why. What *ret points to lies in mem. */
int image_json_manifest(struct image_manifest *ret, const char *layout, struct arena *mem,
                        struct buf *why);

/* The profile at `path` for this machine and the capabilities that containers have, as runc wants it. As above. */
int image_json_seccomp(struct buf *out, const char *path, uint64_t capabilities, struct buf *why);

#endif
