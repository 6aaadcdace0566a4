#ifndef KITH_IMAGE_IMAGE_BLOBS_H
#define KITH_IMAGE_IMAGE_BLOBS_H
/*
 * The host's blob store: the layers of all images as they were downloaded, each once (runtime/images.h).
 *
 * Every image has an OCI layout whose layers are hard links to the store's files. The link count therefore says whether
 * a blob is in use, and no lock is needed: if the sweep wins a race, a blob is only downloaded again.
 */
#include "image/image_fetch.h"
#include "image/image_json.h"

/* Prepares f->layout so that skopeo skips the blobs that the store has. Returns as fetch_step(). */
int image_blobs_offer(struct fetch *f);

/* After the download: shares the image's layers with the store, and removes the other blobs from f->layout.
 * *ret_bytes is the size of its layers. 0, or 1 with errno; ENOENT means that the download has to be repeated. */
int image_blobs_adopt(struct fetch *f, const struct image_manifest *image, uint64_t *ret_bytes);

/* Deletes those of the image's layers that do not match their digests. Returns whether there were any. */
bool image_blobs_drop_corrupt(struct fetch *f, const struct image_manifest *image);

/* The path of a blob in f->layout. */
const char *image_blobs_path(struct fetch *f, const char *digest);

/* Removes the blobs that no layout links to. */
void image_blobs_sweep(const char *store);

#endif
