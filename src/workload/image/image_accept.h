#ifndef KITH_IMAGE_IMAGE_ACCEPT_H
#define KITH_IMAGE_IMAGE_ACCEPT_H
/*
 * `kith-image accept`: the host's side of an image push. A client calls it once to learn which layers this host lacks,
 * uploads them, and calls it again to store the image. No state is kept between the calls, except the uploads.
 *
 * Each pushed image has an owner: a stack, a service or the cluster. A layer counts as present only if the same owner
 * has pushed it before. So knowing a digest neither gives access to another owner's layer, nor reveals that the layer
 * exists.
 */
#include "workload/image/image_fetch.h"

/* Reads the request, a push_order, from `file`, and overwrites it with a push_result. The caller sets f->store,
 * f->max_bytes and f->purpose. `fetch` adds f->reference to the store. Returns FETCH_DONE, FETCH_INVALID or
 * FETCH_HOST_ERROR. */
int image_accept(struct fetch *f, int file, int (*fetch)(struct fetch *f));

/* Fills f->layout with f->push, after image_blobs_link_stored(). Returns as fetch_step(). */
int image_accept_write_layout(struct fetch *f);

#endif
