#include "image/image_catalog_file.h"

#include "os/file.h"
#include "runtime/images.h"

#define CATALOG_MAX_BYTES (256u << 20)

bool image_catalog_file_read(struct image_catalog *ret, const char *store, struct arena *mem)
{
    struct buf encoded = {0};
    struct wire_error err;
    int rc = file_read(&encoded, arena_printf(mem, "%s/" IMAGES_CATALOG, store), CATALOG_MAX_BYTES);
    bool ok = rc == 0 && encoded.len > 0 &&
              image_catalog_decode(ret, arena_bytes(mem, buf_bytes(&encoded)), mem, &err) == 0;
    if (!ok)
        *ret = (struct image_catalog){0};
    buf_deinit(&encoded);
    return ok || rc == FILE_ABSENT;
}

const struct image_entry *image_catalog_file_find(const char *store, struct bytes reference,
                                                  struct arena *mem)
{
    struct image_catalog *catalog = arena_alloc(mem, sizeof *catalog);
    (void)image_catalog_file_read(catalog, store, mem);
    for (uint32_t i = 0; i < catalog->images_n; i++)
        if (bytes_equal(catalog->images[i].reference, reference))
            return &catalog->images[i];
    return NULL;
}
