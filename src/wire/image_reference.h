#ifndef KITH_WIRE_IMAGE_REFERENCE_H
#define KITH_WIRE_IMAGE_REFERENCE_H
/* The name by which hosts store an image and ask each other for it. */
#include "base/arena.h"
#include "wire/gen/service.h"

#define IMAGE_REFERENCE_LAYOUT "oci:"

/* A container's image, followed by @DIGEST if it has one. In mem. */
struct bytes image_reference_of(const struct container_spec *spec, struct arena *mem);

/* sha256:HEX; empty if the reference is not pinned. */
struct bytes image_reference_digest(struct bytes reference);

/* Without @DIGEST. */
struct bytes image_reference_name(struct bytes reference);

bool image_reference_is_layout(struct bytes reference);

#endif
