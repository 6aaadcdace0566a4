#ifndef KITH_CONTROL_IMAGE_LIST_H
#define KITH_CONTROL_IMAGE_LIST_H
/* Message get_images: the images that live hosts have or that services name. */
#include "core/control/storage/image_catalog.h"

/* `kept` is this host's catalog, which every host computes alike. */
void image_list_answer(const struct context *c, struct turn *t, const struct incoming *in,
                       const struct named_images *kept);

#endif
