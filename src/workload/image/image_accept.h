#ifndef KITH_IMAGE_IMAGE_ACCEPT_H
#define KITH_IMAGE_IMAGE_ACCEPT_H
/*
 * `kith-image accept`: the host's side of a push. It lists the layers that the image's owner lacks on this host, or
 * stores the image if none is missing. It keeps no state between the two calls, except the uploads.
 *
 * A layer counts as present only if the same owner has pushed it before. So knowing a digest neither gives access to
 * another owner's layer, nor reveals that the layer exists.
 */
#include "workload/image/image_fetch.h"

/* Replaces the push_order in `file` with a push_result. The caller sets f->store, f->max_bytes and f->purpose.
 * `fetch` adds f->reference to the store. Returns as fetch_step(). */
int image_accept(struct fetch *f, int file, int (*fetch)(struct fetch *f));

/* Fills f->layout with f->push, after image_blobs_offer(). Returns as fetch_step(). */
int image_accept_write_layout(struct fetch *f);

#endif
