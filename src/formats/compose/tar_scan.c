#include "formats/compose/tar_scan.h"

#include <string.h>

static void read_header(struct tar_scan *s)
{
    enum { SIZE_AT = 124, SIZE_LEN = 12, TYPE_AT = 156, MAGIC_AT = 257, BINARY_SIZE = 0x80 };
    const uint8_t *field = (const uint8_t *)s->header + SIZE_AT;
    bool has_contents = strchr("07xgLK", s->header[TYPE_AT]) != NULL;
    uint64_t size = 0;

    if (*field == BINARY_SIZE) {
        for (size_t i = 1; i < SIZE_LEN && size < UINT64_C(1) << 48; i++)
            size = size << 8 | field[i];
    }
    for (size_t i = 0; i < SIZE_LEN && field[i] >= '0' && field[i] <= '7'; i++)
        size = size << 3 | (field[i] & 7u);
    s->is_lost = memcmp(s->header + MAGIC_AT, "ustar", 5) != 0 || (size && !has_contents);
    s->skip_bytes =
        s->is_lost ? 0 : (size + TAR_BLOCK_BYTES - 1) / TAR_BLOCK_BYTES * TAR_BLOCK_BYTES;
    s->header_len = 0;
}

void tar_scan_feed(struct tar_scan *s, struct bytes part)
{
    for (size_t at = 0; at < part.len && !s->is_lost;) {
        size_t skipped = s->skip_bytes < part.len - at ? (size_t)s->skip_bytes : part.len - at;

        s->skip_bytes -= skipped;
        at += skipped;
        while (at < part.len && s->header_len < TAR_BLOCK_BYTES)
            s->header[s->header_len++] = (char)part.data[at++];
        if (s->header_len == TAR_BLOCK_BYTES)
            read_header(s);
    }
}
