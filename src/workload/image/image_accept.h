#ifndef KITH_IMAGE_IMAGE_ACCEPT_H
#define KITH_IMAGE_IMAGE_ACCEPT_H
/*
 * `kith-image accept`: the host's side of a push. It names the layers that the image's owner lacks on this host, or
 * stores the image if there are none. It keeps no state between the two calls, except the uploads.
 *
 * A layer counts as present only if the same owner has pushed it before. So a digest neither gets a client another
 * owner's layer, nor reveals that it exists.
 */
#include "workload/image/image_fetch.h"

/* Replaces the push_order in `file` with a push_result. Of *f, the caller sets `store`, `most_bytes` and `able`.
 * `fetch` brings f->reference into the store. Returns as fetch_step(). */
int image_accept(struct fetch *f, int file, int (*fetch)(struct fetch *f));

/* Fills f->layout with f->push, after image_blobs_offer(). Returns as fetch_step(). */
int image_accept_write_layout(struct fetch *f);

#endif
