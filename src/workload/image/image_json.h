#ifndef KITH_CMD_IMAGE_JSON_H
#define KITH_CMD_IMAGE_JSON_H
/*
 * Parses the manifest and configuration of an OCI layout (OCI image specification 1.0), and converts the seccomp
 * profile of containers-common (seccomp.json).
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
    const char *architecture; /* a GOARCH name; empty if unspecified */
    struct image_config config;
    const struct image_layer *layers; /* the lowest first */
    uint32_t layers_n;                /* at most IMAGES_LAYERS_MAX */
};

/* Reads the first image of a layout into `mem`. Returns 0, or 1 with the reason in *why. */
int image_json_read_manifest(struct image_manifest *ret, const char *layout, struct arena *mem,
                             struct buf *why);

/* Writes the profile at `path` in runc's format, with the rules that apply to this machine and these capabilities.
 * Returns 0, or 1 with the reason in *why. */
int image_json_convert_seccomp(struct buf *out, const char *path, uint64_t capabilities,
                               bool hardened, struct buf *why);

#endif
