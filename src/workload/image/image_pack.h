#ifndef KITH_IMAGE_IMAGE_PACK_H
#define KITH_IMAGE_IMAGE_PACK_H
/*
 * Verifies a layer and compresses it with zstd, for a push. The same layer gives the same blob again, so an interrupted
 * upload can be resumed by a later command.
 */
#include "workload/image/image_work.h"

struct packed_layer {
    const char *path; /* a temporary file; NULL: it was not packed */
    const char *blob; /* its SHA-256, in hexadecimal */
    uint64_t bytes;
};

/* `path` is a tar archive, plain or compressed with gzip or zstd. `max_bytes` limits its uncompressed size, unless
 * 0. On failure, sets w->why. */
bool image_pack(struct packed_layer *ret, struct image_work *w, const char *path,
                const char *diff_id, uint64_t max_bytes);

/* Returns false and sets w->why if `bytes` exceeds a nonzero limit. */
bool image_pack_check_size(struct image_work *w, uint64_t bytes, uint64_t max_bytes);

#endif
