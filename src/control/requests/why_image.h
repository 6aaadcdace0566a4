#ifndef KITH_CONTROL_WHY_IMAGE_H
#define KITH_CONTROL_WHY_IMAGE_H
/* What `kith why` says about the image of a service, once a host has pulled it. */
#include "control/requests/lines.h"

/* Warns of each VOLUME of the image that no mount covers. A Compose file gets a volume for each, so it has none. */
void why_image(struct lines *l, const struct context *c, const struct turn *t,
               const struct service *s);

#endif
