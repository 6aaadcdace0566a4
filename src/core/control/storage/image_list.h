#ifndef KITH_CONTROL_IMAGE_LIST_H
#define KITH_CONTROL_IMAGE_LIST_H
/* Handles the request get_images: lists the images that live hosts have or that services use. */
#include "core/control/storage/image_catalog.h"

/* `kept` is this host's image catalog, whose images are the same on every host. */
void image_list_respond(const struct context *c, struct turn *t, const struct incoming *in,
                        const struct image_usage_list *kept);

#endif
