#include "bus/wire/bus_names.h"

#include <string.h>

void bus_headers_copy(struct buf *out, struct bytes lines)
{
    while (lines.len) {
        const uint8_t *end = memchr(lines.data, '\n', lines.len);
        size_t len = end ? (size_t)(end - lines.data) + 1 : lines.len;
        struct bytes line = bytes_of(lines.data, len);

        if (end && !bytes_starts(line, bytes_str("Nats-")) &&
            !bytes_starts(line, bytes_str("Dead-")) && !bytes_starts(line, bytes_str("Later-")))
            buf_append(out, line.data, line.len);
        lines = bytes_of(lines.data + len, lines.len - len);
    }
}
