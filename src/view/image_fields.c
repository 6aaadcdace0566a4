#include "view/image_fields.h"

#include "wire/gen/image.h"

static json_t *digest(const void *item)
{
    return column_short_digest(((const struct image_info *)item)->digest);
}

static json_t *size(const void *item)
{
    return column_size(((const struct image_info *)item)->bytes);
}

static const struct column image_items[] = {
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_MADE, .make = digest},
    {.name = "bytes", .field = "bytes"},
    {.title = "SIZE", .as = COLUMN_MADE, .make = size},
    {.name = "kept", .title = "KEPT", .field = "kept"},
    {.name = "services", .title = "SERVICES", .field = "services"},
    {.name = "copies", .title = "COPIES", .wide = true, .field = "copies"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
};
COLUMNS(image, image_info);
