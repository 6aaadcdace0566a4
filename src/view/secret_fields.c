#include "view/secret_fields.h"

#include "wire/gen/rotation.h"
#include "wire/gen/secret.h"

static const struct column secret_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "set", .title = "SET", .field = "set_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "set_by"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "services", .title = "USED BY", .field = "services"},
};
COLUMNS(secret, secret_info);

static const struct column rotation_items[] = {
    {.name = "rotations", .title = "ROTATIONS", .field = "number"},
    {.name = "latest", .title = "LATEST", .field = "made_ms", .as = COLUMN_TIME},
    {.name = "hosts", .title = "HOSTS WITH THESE KEYS", .field = "hosts"},
    {.name = "behind", .title = "BEHIND", .field = "behind"},
};
COLUMNS(rotation, rotation_info);
