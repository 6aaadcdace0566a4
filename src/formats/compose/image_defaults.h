#ifndef KITH_COMPOSE_IMAGE_DEFAULTS_H
#define KITH_COMPOSE_IMAGE_DEFAULTS_H
/*
 * Gives a new service of a service file the StopSignal and the VOLUMEs of its image, as a Compose service has them.
 * Its later versions keep them. A service that was created without them gets only warnings, because adding them would
 * restart it, and tie it to its hosts.
 */
#include "core/wire/gen/stack.h"
#include "formats/spec/service_file.h"

struct applied_service {
    struct service_spec *spec;
    struct explicit_keys explicit_keys;
    bool is_new;
    const struct service_spec *current; /* NULL if it is new, or the host has not sent it */
    const struct image_metadata *image; /* NULL if it was not read */
    struct buf *notes;                  /* lines for the user */
};

/* False if the current version has all that image_defaults_apply() needs. */
bool image_defaults_need_image(const struct applied_service *s);

/* For a new service whose image was requested in vain. */
void image_defaults_note_unread(const struct applied_service *s);

/* Changes s->spec, and appends to s->notes. New data is allocated in `mem`. */
void image_defaults_apply(const struct applied_service *s, struct arena *mem);

#endif
