#ifndef KITH_IMAGE_IMAGE_DESCRIPTION_H
#define KITH_IMAGE_IMAGE_DESCRIPTION_H
/*
 * The configuration of a pushed image, which names its layers by their diff IDs. Its SHA-256 is the image's digest.
 *
 * The client reduces it to the fields that are needed to create a container. Without history and timestamps, the same
 * layers and settings have the same digest, whichever builder or archive they come from.
 */
#include "core/wire/gen/stack.h"

#include <jansson.h>

struct image_description {
    struct bytes config; /* JSON */
    const char *architecture;
    const char **diff_ids; /* in hexadecimal, the lowest first */
    uint32_t layers_n;
    /* The metadata that deployments use (platform, ports, volumes, health check); has no reference. */
    struct image_metadata facts;
};

/* Both return false with the reason in *why. *ret points into mem or `config`. */
bool image_description_read(struct image_description *ret, struct bytes config, struct arena *mem,
                            struct buf *why);
/* From an OCI or Docker configuration, or from an entry of `docker image inspect` or `podman image inspect`. */
bool image_description_make(struct image_description *ret, json_t *image, struct arena *mem,
                            struct buf *why);

/* Returns the hexadecimal part of sha256:HEX, which is safe as a file name, or NULL for any other value. */
const char *image_description_hex(const json_t *digest, struct arena *mem);
/* SHA-256, in hexadecimal. */
const char *image_description_hash(struct bytes data, struct arena *mem);

#endif
