#ifndef KITH_IMAGE_IMAGE_INSPECT_H
#define KITH_IMAGE_IMAGE_INSPECT_H
/*
 * Resolves image references to digests, and reads their configurations, with skopeo. No layer is fetched.
 *
 * The digest is that of the index where there is one, so that each host picks its own architecture. The configuration
 * is read raw, because converting it to OCI drops Docker's Healthcheck.
 */
#include "core/wire/gen/stack.h"

/* Fills in each entry that has a `reference` and no `digest`, several in parallel. Results are allocated in `mem`.
 * Returns false if an image could not be read. Each such image stays without a digest, and gets one line in *why. */
bool image_inspect(struct image_metadata *images, uint32_t count, unsigned timeout_s,
                   struct arena *mem, struct buf *why);

/* Like image_inspect(), for digests and platforms only. */
bool image_inspect_digests(struct image_metadata *images, uint32_t count, unsigned timeout_s,
                           struct arena *mem, struct buf *why);

/* Fills in the facts from an image's configuration. Returns false if `config` is not JSON. */
bool image_inspect_config(struct image_metadata *image, struct bytes config, struct arena *mem);

/* Returns "; " and a remedy for this error of skopeo's, or "". */
const char *image_inspect_advice(const char *error, struct bytes reference, struct arena *mem);

#endif
