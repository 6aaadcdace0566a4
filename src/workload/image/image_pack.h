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

/* `path` has a tar archive, plain or compressed with gzip or zstd. It may have `max_bytes` when it is plain; 0: any
 * number. False: w->why. */
bool image_pack(struct packed_layer *ret, struct image_work *w, const char *path,
                const char *diff_id, uint64_t max_bytes);

/* False, with w->why, if `bytes` is beyond a limit that is not 0. */
bool image_pack_check_size(struct image_work *w, uint64_t bytes, uint64_t max_bytes);

#endif
