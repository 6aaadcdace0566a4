#ifndef KITH_CMD_KITH_PUSHING_H
#define KITH_CMD_KITH_PUSHING_H
/*
 * The client's side of control/storage/image_pushes.h, over its one connection to a host. Each function returns a
 * status of `kith`, and has reported a failure.
 */
#include "cmd/kith/kith.h"
#include "image/image_local.h"
#include "wire/gen/push.h"

/* By --builder or $KITH_BUILDER. */
int pushing_builder(const struct kith *k, enum builder_kind *ret);

/* The answer is copied into mem, and has an image for each name. */
int pushing_lookup(struct kith *k, const struct get_pushed *request, struct pushed_images *ret,
                   struct arena *mem);

/* Notes which hosts cannot run an image of this architecture. */
void pushing_note_architectures(const struct pushed_images *hosts, const char *name,
                                const char *architecture);

/* Sends what the host lacks, moves the tag `reference` to the image, and waits for a second copy. *ret_bytes is
 * how much of its layers was sent. */
int pushing_send(struct kith *k, struct image_work *w, struct image_local *image,
                 struct bytes reference, uint64_t *ret_bytes);

#endif
