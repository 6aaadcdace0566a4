#include "wal_writer.h"

#include "lib/os/file.h"
#include "test.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HEADER_BYTES 24

static uint32_t add_checksum(uint32_t crc, const uint8_t *data, size_t size)
{
    while (size--) {
        crc ^= *data++;
        for (int bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (0x82f63b78u & -(crc & 1));
    }
    return crc;
}

static void begin_page(struct wal_writer *w, uint32_t remainder)
{
    bool is_long = w->stream.len % WRITER_SEGMENT == 0;
    struct {
        uint16_t magic, info;
        uint32_t timeline;
        uint64_t address;
        uint32_t remainder, padding;
        uint64_t system_id;
        uint32_t segment_bytes, page_bytes;
    } header = {0xd110,
                (uint16_t)((remainder ? 1 : 0) | (is_long ? 2 : 0)),
                1,
                WRITER_START + w->stream.len,
                remainder,
                0,
                w->system_id,
                WRITER_SEGMENT,
                WAL_PAGE_BYTES};

    buf_append(&w->stream, &header, is_long ? 40 : 24);
}

static void add_record(struct wal_writer *w, uint32_t length, uint8_t manager, uint8_t info)
{
    static uint8_t record[4 * WAL_PAGE_BYTES];

    memset(record, 0, HEADER_BYTES);
    memcpy(record, &length, sizeof(length));
    record[16] = info;
    record[17] = manager;
    memset(record + HEADER_BYTES, (int)(1 + rng_below(&w->rng, 255)), length - HEADER_BYTES);
    uint32_t crc = ~add_checksum(
        add_checksum(UINT32_MAX, record + HEADER_BYTES, length - HEADER_BYTES), record, 20);

    memcpy(record + 20, &crc, sizeof(crc));
    for (uint32_t at = 0; at < length; at++) {
        if (w->stream.len % WAL_PAGE_BYTES == 0)
            begin_page(w, at ? length - at : 0);
        buf_byte(&w->stream, record[at]);
    }
    while (w->stream.len % 8)
        buf_byte(&w->stream, 0);
}

void wal_writer_add(struct wal_writer *w, size_t bytes)
{
    for (size_t until = w->stream.len + bytes; w->stream.len < until;)
        add_record(
            w,
            HEADER_BYTES + 1 +
                (uint32_t)rng_below(&w->rng, rng_below(&w->rng, 8) ? 200 : 3 * WAL_PAGE_BYTES),
            /* manager= */ 10, /* info= */ 0);
}

void wal_writer_switch(struct wal_writer *w)
{
    add_record(w, HEADER_BYTES, /* manager= */ 0, /* info= */ 0x40);
    while (w->stream.len % WRITER_SEGMENT)
        buf_byte(&w->stream, 0);
}

const char *wal_writer_path(const char *directory, size_t at, const char *suffix, struct arena *mem)
{
    return arena_printf(mem, "%s/%s", directory,
                        wal_format_name(1, WRITER_START + at, WRITER_SEGMENT, suffix).s);
}

static struct bytes get_segment(const struct wal_writer *w, size_t at, size_t until)
{
    return bytes_of(w->stream.data + at, until - at < WRITER_SEGMENT ? until - at : WRITER_SEGMENT);
}

void wal_writer_save(const struct wal_writer *w, const char *directory, size_t from, size_t until,
                     const char *suffix)
{
    struct arena mem = {0};

    for (size_t at = from - from % WRITER_SEGMENT; at < until; at += WRITER_SEGMENT) {
        struct bytes part = get_segment(w, at, until);
        int fd = open(wal_writer_path(directory, at, part.len < WRITER_SEGMENT ? suffix : "", &mem),
                      O_WRONLY | O_CREAT, 0600);

        assert_int_equal(file_write_all(fd, part), 0);
        assert_int_equal(ftruncate(fd, WRITER_SEGMENT), 0);
        close(fd);
    }
    arena_deinit(&mem);
}

bool wal_writer_matches(const struct wal_writer *w, const char *directory, size_t from,
                        size_t until)
{
    static const uint8_t zeros[WRITER_SEGMENT];
    struct arena mem = {0};
    bool same = true;

    for (size_t at = from - from % WRITER_SEGMENT; same && at < until; at += WRITER_SEGMENT) {
        struct bytes part = get_segment(w, at, until);
        struct buf found = {0};

        same = file_read(&found, wal_writer_path(directory, at, "", &mem), WRITER_SEGMENT) == 0 &&
               found.len == WRITER_SEGMENT && bytes_starts(buf_bytes(&found), part) &&
               memcmp(found.data + part.len, zeros, WRITER_SEGMENT - part.len) == 0;
        buf_deinit(&found);
    }
    same =
        same && access(wal_writer_path(directory, until - 1 + WRITER_SEGMENT, "", &mem), F_OK) != 0;
    arena_deinit(&mem);
    return same;
}

const char *wal_writer_make_directory(struct arena *mem)
{
    char *path = arena_printf(mem, "/tmp/kith-test-wal-XXXXXX");

    assert_non_null(mkdtemp(path));
    return path;
}

void wal_writer_run(const char *format, ...)
{
    struct buf command = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&command, format, args);
    va_end(args);
    if (system(buf_cstr(&command)) != 0) /* NOLINT(cert-env33-c) */
        fail_msg("%s", buf_cstr(&command));
    buf_deinit(&command);
}
