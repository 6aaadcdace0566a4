#ifndef KITH_IMAGE_IMAGE_SOURCE_H
#define KITH_IMAGE_IMAGE_SOURCE_H
/*
 * Chooses where an image is downloaded from.
 *
 *   pinned, in a registry   hosts that have it, then the registry; both are retried while the
 *                           registry is unreachable
 *   pinned, in a layout     this host's layout if it has the digest, otherwise other hosts
 *   pushed                  the client that is pushing it, otherwise other hosts
 *   any other               its registry or layout
 */
#include "workload/image/image_fetch.h"

/* Fills f->layout, after image_blobs_link_stored(). Returns as fetch_step(). */
int image_source_download(struct fetch *f);

/* Whether f->reference is pinned to a digest, and names an OCI layout on this host with that image. The download
 * then contacts no other host, so two hosts never wait for each other. */
bool image_source_is_local(struct fetch *f);

#endif
