#ifndef KITH_IMAGE_IMAGE_CATALOG_FILE_H
#define KITH_IMAGE_IMAGE_CATALOG_FILE_H
/* Reads the catalog that the daemon keeps in the image store (runtime/images.h). */
#include "base/arena.h"
#include "wire/gen/image.h"

/* Without the file the catalog is empty. False: the file cannot be read. What *ret points to lies in mem. */
bool image_catalog_file_read(struct image_catalog *ret, const char *store, struct arena *mem);

/* NULL: no service names it, or the daemon has not written that yet. In mem. */
const struct image_entry *image_catalog_file_find(const char *store, struct bytes reference,
                                                  struct arena *mem);

#endif
