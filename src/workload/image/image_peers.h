#ifndef KITH_IMAGE_IMAGE_PEERS_H
#define KITH_IMAGE_IMAGE_PEERS_H
/*
 * Passes a pinned image from the store of one host to that of another, over an image_link.
 *
 * The sender begins with the digests of the image's manifest and configuration, 64 hexadecimal digits each. The
 * receiver then names the blobs that it lacks, one at a time and in the same form. Each is answered by its size, as
 * 8 bytes with the most significant first and all bits set if the sender lacks it, and by its contents.
 *
 * A blob gets its name only after its SHA-256 has been verified. Which manifest belongs to a reference is the sender's
 * word: skopeo converts manifests to OCI and selects one architecture, so the pinned digest is not among the blobs.
 *
 * An image is asked for by its whole reference, never by a digest alone, and only its own blobs are sent. So a service
 * gets from another host just what that host has pulled under the same name.
 */
#include "core/wire/gen/image.h"
#include "lib/base/arena.h"
#include "workload/image/image_fetch.h"

/* Fills f->layout, after image_blobs_offer(), from the hosts that the catalog names. Returns as fetch_step(), or
 * FETCH_LATER if none of them has sent it all: then f->peer_error says what went wrong, if any was asked. */
int image_peers_fetch(struct fetch *f);

/* Answers a receiver on these descriptors until it hangs up. Returns as fetch_step(). */
int image_peers_send(struct fetch *f, int from, int to);

/* ---- the catalog that the daemon keeps in the store (workload/runtime/images.h): which hosts have which image ---- */

/* Without the file the catalog is empty. False: the file cannot be read. What *ret points to lies in mem. */
bool image_catalog_file_read(struct image_catalog *ret, const char *store, struct arena *mem);

/* NULL: no service names it, or the daemon has not written that yet. In mem. */
const struct image_entry *image_catalog_file_find(const char *store, struct bytes reference,
                                                  struct arena *mem);

#endif
