#ifndef KITH_COMPOSE_IMAGE_PINS_H
#define KITH_COMPOSE_IMAGE_PINS_H
/*
 * Decides which digest a service of a service file gets, from the responses of a host. `kith` and the HTTP API each
 * send the requests in their own way. What is kept of a response is copied into `mem`.
 */
#include "core/wire/gen/push.h"
#include "core/wire/wire.h"
#include "formats/compose/image_defaults.h"

/* Sets s->is_new and s->current from the response to get_services. */
void image_pins_set_current(struct applied_service *s, enum wire_kind kind, const void *response,
                            struct arena *mem);

/* Reuses the deployed service's digest if the image is unchanged. Returns whether the tag must be resolved. */
bool image_pins_keep_digest(const struct applied_service *s, bool pull);

/* Points s->spec at the image in the response to get_pushed, which may be NULL. Returns true if no registry should be
 * queried. */
bool image_pins_use_pushed(struct applied_service *s, const struct pushed_images *found,
                           struct arena *mem);

/* Returns NAME@DIGEST, or nothing unless the container has a pinned image of a registry. */
struct bytes image_pins_reference(const struct container_spec *container, struct arena *mem);

#endif
