#ifndef KITH_WIRE_IMAGE_REFERENCE_H
#define KITH_WIRE_IMAGE_REFERENCE_H
/* Builds and parses image references: the names by which hosts store container images and request them from each
 * other. */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

#define IMAGE_REFERENCE_LAYOUT "oci:"
#define IMAGE_REFERENCE_LOGIN  "login="

/* Returns a container's reference, [login=SECRET,]IMAGE[@DIGEST], allocated in `mem`. */
struct bytes image_reference_of(const struct container_spec *spec, struct arena *mem);

/* Returns the reference without its login prefix, as a registry expects it. */
struct bytes image_reference_strip_login(struct bytes reference);

/* Sets spec->architectures from platforms such as linux/amd64. Allocates in `mem`. */
void image_reference_set_platforms(struct container_spec *spec, const struct bytes *platforms,
                                   uint32_t n, struct arena *mem);

/* sha256:HEX; empty if the reference is not pinned. */
struct bytes image_reference_digest(struct bytes reference);

/* Returns the reference without @DIGEST. */
struct bytes image_reference_name(struct bytes reference);

/* Whether the reference names an OCI image layout on the host, and not an image in a registry. */
bool image_reference_is_layout(struct bytes reference);

/*
 * A pushed image has its owner in its reference, so it can never be mistaken for another owner's or a registry's:
 *
 *     pushed:stack/STACK/NAME:TAG    pushed:service/SERVICE/NAME:TAG    pushed:cluster/NAME:TAG
 */
#define IMAGE_REFERENCE_TAG_MAX 255u

enum image_owner_kind {
    IMAGE_OWNER_NONE,
    IMAGE_OWNER_CLUSTER,
    IMAGE_OWNER_STACK,
    IMAGE_OWNER_SERVICE
};

struct image_owner {
    enum image_owner_kind kind;
    struct bytes name; /* of the stack or service; safe as a file name */
};

/* The kind is IMAGE_OWNER_NONE unless the image is a pushed one. The name points into `reference`. */
struct image_owner image_reference_owner(struct bytes reference);
struct bytes image_reference_without_owner(struct bytes reference);
bool image_reference_is_pushed(struct bytes reference);

/* The stack if there is one, else the service, else the cluster. */
struct image_owner image_reference_owner_for(struct bytes stack, struct bytes service);

/* Returns the reference that `name` has when it is pushed for `owner`. The prefixes that builders add are dropped,
 * and the default tag is added. A name that has an owner keeps it. The result is empty if `name` is an OCI layout,
 * is pinned, is invalid or is too long. */
struct bytes image_reference_for_push(struct image_owner owner, struct bytes name,
                                      struct arena *mem);

#endif
