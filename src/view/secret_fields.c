#include "view/secret_fields.h"

#include "wire/gen/secret.h"

static const struct column secret_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "set", .title = "SET", .field = "set_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "set_by"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "services", .title = "USED BY", .field = "services"},
};
COLUMNS(secret, secret_info);
