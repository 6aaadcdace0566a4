#include "zones.h"

#include "test.h"

#include <stdio.h>

struct tz *zones_load(const char *name)
{
    static uint8_t bytes[TZ_FILE_MAX];
    char path[512];
    FILE *f;

    snprintf(path, sizeof(path), "/usr/share/zoneinfo/%s", name);
    f = fopen(path, "rb");
    if (!f)
        skip();
    size_t len = fread(bytes, 1, sizeof(bytes), f);

    fclose(f);
    struct tz *z = tz_new(bytes_of(bytes, len));

    if (!z)
        fail_msg("%s cannot be read", name);
    return z;
}
