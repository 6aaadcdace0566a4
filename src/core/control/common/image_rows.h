#ifndef KITH_CONTROL_IMAGE_ROWS_H
#define KITH_CONTROL_IMAGE_ROWS_H
/* Table image: which hosts have which container images (core/wire/image_reference.h). */
#include "core/control/common/context.h"
#include "core/wire/gen/image.h"

bool image_rows_has(const struct state *state, const struct ulid *node, struct bytes reference);

/* Decodes any host's row for the image into mem. Returns false if no host has the image. */
bool image_rows_find(const struct catalog *c, const struct turn *t, struct bytes reference,
                     struct image_row *ret, struct arena *mem);

/* Makes this host's rows equal to the inventory. */
void image_rows_write(struct context *c, struct turn *t, const struct image_inventory *inventory);

#endif
