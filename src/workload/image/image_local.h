#ifndef KITH_IMAGE_IMAGE_LOCAL_H
#define KITH_IMAGE_IMAGE_LOCAL_H
/*
 * An image on the user's machine: in a builder, an OCI layout or an archive. Opening it reads only its configuration,
 * and a builder then exports only the layers that a host asks for, if it can. A function that returns false leaves the
 * reason in w->why.
 */
#include "workload/image/image_builder.h"
#include "workload/image/image_files.h"
#include "workload/image/image_pack.h"

struct image_local {
    struct image_files files;    /* has no paths for an image in a builder */
    enum builder_kind builder;   /* BUILDER_ANY: none */
    const char *id;              /* in the builder */
    const char *docker_store;    /* image_docker_store.h; may be NULL */
    uint64_t bytes;              /* unpacked; 0: unknown */
    struct packed_layer *packed; /* one for each layer */
};

/* Whether `source` is oci:PATH[:NAME], docker-archive:PATH[:NAME], oci-archive:PATH[:NAME] or a path, not a name. */
bool image_local_is_file(const char *source);

/* Opens an image of this builder or, for BUILDER_ANY, of the first builder that has it. */
bool image_local_open(struct image_local *ret, struct image_work *w, const char *name,
                      enum builder_kind builder);
/* Builds and opens an image. Fails if the result is not for `platform`. */
bool image_local_build(struct image_local *ret, struct image_work *w,
                       const struct image_builder *builder, const struct compose_build *build,
                       const char *platform);
/* `architecture` selects the variant of a multi-platform image. */
bool image_local_open_file(struct image_local *ret, struct image_work *w, const char *source,
                           const char *architecture);

/* Sets image->packed for the layers at these positions. `max_bytes` as for image_pack(). */
bool image_local_pack(struct image_local *image, struct image_work *w, const uint32_t *positions,
                      uint32_t count, uint64_t max_bytes);

#endif
