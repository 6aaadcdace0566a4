#include "image/image_compression.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

enum image_compression image_compression_of(const char *path)
{
    uint8_t head[4] = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return IMAGE_PLAIN;
    ssize_t got = read(fd, head, sizeof head);
    close(fd);
    if (got != (ssize_t)sizeof head)
        return IMAGE_PLAIN;
    bool skippable_frame = (head[0] & 0xf0) == 0x50 && memcmp(head + 1, "\x2a\x4d\x18", 3) == 0;
    if (skippable_frame || memcmp(head, "\x28\xb5\x2f\xfd", 4) == 0)
        return IMAGE_ZSTD;
    return memcmp(head, "\x1f\x8b\x08", 3) == 0 ? IMAGE_GZIP : IMAGE_PLAIN;
}
