#include "workload/image/image_compression.h"
#include "workload/image/image_fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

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

static int report_host_failure(void)
{
    fprintf(stderr, "cannot decompress a layer: %s\n", strerror(errno));
    return FETCH_ELSEWHERE;
}

static int report_invalid(const char *why)
{
    fprintf(stderr, "a layer is not valid zstd: %s\n", why);
    return FETCH_INVALID;
}

static int decompress_stream(ZSTD_DCtx *context, FILE *from, FILE *to)
{
    static uint8_t packed[1 << 17], plain[1 << 17];
    size_t pending = 0;
    for (size_t got; (got = fread(packed, 1, sizeof packed, from)) > 0;) {
        /* zstd consumes the last byte of a frame only after it has flushed all output. */
        for (ZSTD_inBuffer in = {packed, got, 0}; in.pos < in.size;) {
            ZSTD_outBuffer out = {plain, sizeof plain, 0};
            pending = ZSTD_decompressStream(context, &out, &in);
            if (ZSTD_isError(pending))
                return report_invalid(ZSTD_getErrorName(pending));
            if (fwrite(plain, 1, out.pos, to) != out.pos)
                return report_host_failure();
        }
    }
    if (ferror(from) || fflush(to) != 0)
        return report_host_failure();
    return pending == 0 ? 0 : report_invalid("it is truncated");
}

int image_zstd_decompress(const char *from, const char *to)
{
    ZSTD_DCtx *context = ZSTD_createDCtx();
    FILE *in = context != NULL ? fopen(from, "rbe") : NULL;
    FILE *out = in != NULL ? fopen(to, "wbe") : NULL;
    int rc = out != NULL ? decompress_stream(context, in, out) : report_host_failure();
    if (out != NULL)
        fclose(out);
    if (in != NULL)
        fclose(in);
    ZSTD_freeDCtx(context);
    return rc;
}
