#include "daemon/zoneinfo.h"
#include "lib/calendar/tz.h"
#include <fcntl.h>
#include <unistd.h>

#define ZONEINFO_DIR "/usr/share/zoneinfo"

struct report *zoneinfo_read(struct bytes name)
{
    struct report *r = report_new(EVENT_ZONE_READ);
    r->event.zone_read.name = arena_bytes(&r->mem, name);
    const char *path = arena_printf(&r->mem, ZONEINFO_DIR "/" BYTES_FMT, BYTES_ARG(name));
    int fd = tz_is_name(name) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return r;
    uint8_t *data = arena_alloc(&r->mem, TZ_FILE_MAX);
    ssize_t got = read(fd, data, TZ_FILE_MAX);
    close(fd);
    if (got > 0)
        r->event.zone_read.data = bytes_of(data, (size_t)got);
    return r;
}
