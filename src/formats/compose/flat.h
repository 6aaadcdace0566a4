#ifndef KITH_COMPOSE_FLAT_H
#define KITH_COMPOSE_FLAT_H
/*
 * `kith import compose`: a project as services outside any stack, on the host's network, under the names that they have
 * in the file. Services that were imported by earlier releases keep their names, and so their data.
 *
 * This mapping loses much that translate.h keeps. The notes list everything that it omits.
 */
#include "core/wire/wire.h"
#include "formats/compose/project.h"
#include "lib/base/name_index.h"

struct flat_services {
    struct service_spec *specs; /* in the order of the file */
    uint32_t count;
    const struct tree *notes; /* a map whose keys are lines */
};

/* `images` may be incomplete; an image without a digest counts as absent. Returns false with the reasons in
 * c->errors. The result is allocated in c->mem. */
bool compose_flatten(struct flat_services *ret, struct compose_context *c,
                     const struct compose_project *project, const struct image_metadata *images,
                     uint32_t images_n);

/* ---- shared by flat.c and flat_relations.c ---- */

struct flattening {
    struct compose_context *c;
    const struct compose_project *project;
    const struct tree *services;
    struct service_spec *specs; /* one for each of `services` */
    struct tree *notes;
    struct name_index first_users; /* of each named volume: the first service that mounts it */
    struct flat_index *index;      /* made by flat_infer_relations() */
};

void flat_add_note(struct flattening *f, const struct tree *service, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));
/* Infers the `needs`, `wants`, host names and ports of service number i. Call it after all services have been read. */
void flat_infer_relations(struct flattening *f, uint32_t i, const struct image_metadata *image);

#endif
