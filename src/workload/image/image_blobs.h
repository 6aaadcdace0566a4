#ifndef KITH_IMAGE_IMAGE_BLOBS_H
#define KITH_IMAGE_IMAGE_BLOBS_H
/*
 * The host's blob store: the layers of all images as they were downloaded, deduplicated (workload/runtime/images.h).
 *
 * Every image has an OCI layout whose layers are hard links to the store's files. The link count therefore shows
 * whether a blob is in use, and no lock is needed: if the sweep wins a race, the blob is just downloaded again.
 */
#include "workload/image/image_fetch.h"
#include "workload/image/image_json.h"

#include <time.h>

/* Prepares f->layout so that skopeo skips the blobs that the store has. Returns as fetch_step(). */
int image_blobs_link_stored(struct fetch *f);

/* Completes f->layout, whose blobs include this manifest. Returns as fetch_step(). */
int image_blobs_write_index(struct fetch *f, const char *manifest);

/* After the download: shares the image's layers with the store, and removes the other blobs from f->layout.
 * *ret_bytes is the size of its layers. Returns 0, or 1 with errno; ENOENT means that the download has to be
 * repeated. */
int image_blobs_adopt(struct fetch *f, const struct image_manifest *image, uint64_t *ret_bytes);

/* Deletes those of the image's layers that do not match their digests. Returns whether there were any. */
bool image_blobs_drop_corrupt(struct fetch *f, const struct image_manifest *image);

/* The path of a blob in f->layout. */
const char *image_blobs_path(struct fetch *f, const char *digest);

/* ---- pushed images: these see only the blobs of the owner of f->reference ---- */

/* Returns the digest and size of the blob that holds this layer, or NULL if there is none. */
const char *image_blobs_find(struct fetch *f, const char *diff_id, uint64_t *ret_bytes);

enum { IMAGE_BLOBS_DAMAGED = 2 };

/* Verifies an upload and links it into the store. The upload's link protects the blob from the sweep until it is
 * dropped. Returns 0, also if there is no such upload; IMAGE_BLOBS_DAMAGED after truncating a corrupt upload; or 1
 * with errno. */
int image_blobs_import_upload(struct fetch *f, const struct image_layer *layer);
void image_blobs_drop_upload(struct fetch *f, const char *digest);

/* Turns a stored blob that does not match its digest into an empty upload. Returns whether it did. */
bool image_blobs_reopen_corrupt(struct fetch *f, const char *digest);

/* Removes the blobs that no layout links to, and uploads that have been idle for `kept_s` seconds, capped at a day. */
void image_blobs_sweep(const char *store, time_t kept_s);

#endif
