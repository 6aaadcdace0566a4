#ifndef KITH_IMAGE_IMAGE_PEERS_H
#define KITH_IMAGE_IMAGE_PEERS_H
/*
 * Transfers a pinned image from the store of one host to that of another, over an image_link.
 *
 * The sender begins with the digests of the image's manifest and configuration, 64 hexadecimal digits each. The
 * receiver then requests the blobs that it lacks, one at a time and in the same form. The response is a 64-bit
 * big-endian size, which is UINT64_MAX if the sender lacks the blob, and then the contents.
 *
 * A blob gets its name only after its SHA-256 has been verified. The sender is trusted as to which manifest belongs to
 * a reference: skopeo converts manifests to OCI and selects one architecture, so the pinned digest is not among the
 * blobs.
 *
 * An image is requested by its full reference, never by a digest alone, and only its own blobs are sent. So a service
 * gets from another host only what that host has pulled under the same name.
 */
#include "core/wire/gen/image.h"
#include "lib/base/arena.h"
#include "workload/image/image_fetch.h"

/* Fills f->layout, after image_blobs_link_stored(), from the hosts in the catalog. Returns as fetch_step(), or
 * FETCH_LATER if no host has sent the complete image. f->peer_error then has the last error, if any host was tried. */
int image_peers_fetch(struct fetch *f);

/* Serves a receiver on these descriptors until it disconnects. Returns as fetch_step(). */
int image_peers_send(struct fetch *f, int from, int to);

/* ---- the catalog that the daemon keeps in the store (workload/runtime/images.h): which hosts have which image ---- */

/* Reads the catalog into `mem`. A missing file is an empty catalog. Returns false if the file is unreadable. */
bool image_catalog_file_read(struct image_catalog *ret, const char *store, struct arena *mem);

/* Returns the image's entry in `mem`, or NULL if no service uses the image or the daemon has not listed it yet. */
const struct image_entry *image_catalog_file_find(const char *store, struct bytes reference,
                                                  struct arena *mem);

#endif
