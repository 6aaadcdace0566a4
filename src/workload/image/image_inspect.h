#ifndef KITH_IMAGE_IMAGE_INSPECT_H
#define KITH_IMAGE_IMAGE_INSPECT_H
/*
 * Resolves image references to digests, and reads their configurations, with skopeo. No layer is fetched.
 *
 * The digest is that of the index where there is one, so that each host picks its own architecture. The configuration
 * is read raw, because converting it to OCI drops Docker's Healthcheck.
 */
#include "core/wire/gen/stack.h"

/* Fills in each entry that has a `reference` and no `digest`, several at a time. The results lie in mem.
 * False: *why has a line for each image that could not be read, which stays without a digest. */
bool image_inspect(struct image_facts *images, uint32_t count, unsigned timeout_s,
                   struct arena *mem, struct buf *why);

/* The same, for their digests and platforms alone. */
bool image_inspect_digests(struct image_facts *images, uint32_t count, unsigned timeout_s,
                           struct arena *mem, struct buf *why);

/* Fills in what an image's configuration says, given as JSON. False: it is not JSON. */
bool image_inspect_config(struct image_facts *image, struct bytes config, struct arena *mem);

#endif
