#include "workload/runtime/postgres_files.h"

#include "lib/base/buf.h"
#include "lib/os/file.h"
#include "workload/runtime/beneath.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Offsets in XLogLongPageHeaderData and ControlFileData. */
enum { PAGE_ADDRESS = 8, PAGE_SEGMENT_BYTES = 32, PAGE_BLOCK_BYTES = 36, PAGE_HEADER_BYTES = 40 };
enum { CONTROL_REDO = 40 };
enum { LINE_PID, LINE_PORT = 3, LINE_SOCKET, LINE_ADDRESS, LINE_STATUS = 7, PID_FILE_LINES };

#define SEGMENT_MIN  (UINT32_C(1) << 20)
#define SEGMENT_MAX  (UINT32_C(1) << 30)
#define NAMES_MAX    (1 << 20)
#define PID_FILE_MAX ((size_t)64 << 10)

static bool read_at(int dir, const char *path, off_t offset, void *ret, size_t size)
{
    int fd = beneath_open(dir, path, O_RDONLY, BENEATH_NO_LINKS);
    bool ok = fd >= 0 && pread(fd, ret, size, offset) == (ssize_t)size;

    if (fd >= 0)
        close(fd);
    return ok;
}

uint64_t postgres_read_redo(int pgdata)
{
    uint64_t redo;

    return read_at(pgdata, "global/pg_control", CONTROL_REDO, &redo, sizeof(redo)) ? redo : 0;
}

struct postgres_pid_file postgres_read_pid_file(int pgdata, struct arena *mem)
{
    int fd = beneath_open(pgdata, "postmaster.pid", O_RDONLY, BENEATH_NO_LINKS);
    const char *lines[PID_FILE_LINES];
    struct buf text = {0};

    if (fd >= 0) {
        (void)file_read_all(fd, &text, PID_FILE_MAX);
        close(fd);
    }
    char *rest = arena_str(mem, buf_bytes(&text));

    for (int line = 0; line < PID_FILE_LINES; line++)
        lines[line] = rest ? strsep(&rest, "\n") : "";
    buf_deinit(&text);
    return (struct postgres_pid_file){.pid = lines[LINE_PID],
                                      .port = lines[LINE_PORT],
                                      .socket_directory = lines[LINE_SOCKET],
                                      .status = lines[LINE_STATUS],
                                      .address = lines[LINE_ADDRESS]};
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **postgres_list_names(int dir, struct arena *mem)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    struct buf found = {0};
    size_t count = 0;

    if (!d)
        return NULL;
    for (struct dirent *e; errno = 0, (e = readdir(d)) && count < NAMES_MAX;) {
        if (e->d_name[0] == '.')
            continue;
        const char *name = arena_str(mem, bytes_str(e->d_name));

        buf_append(&found, &name, sizeof(name));
        count++;
    }
    int error = count == NAMES_MAX ? E2BIG : errno;
    const char **names = arena_array(mem, count + 1, sizeof(*names));

    if (count)
        memcpy(names, found.data, found.len);
    qsort(names, count, sizeof(*names), compare_names);
    buf_deinit(&found);
    closedir(d);
    errno = error;
    return error ? NULL : names;
}

static bool is_segment_name(const char *name, const char *suffix)
{
    return strspn(name, "0123456789ABCDEF") == WAL_NAME_LEN &&
           (!name[WAL_NAME_LEN] || (suffix && strcmp(name + WAL_NAME_LEN, suffix) == 0));
}

static uint32_t parse_part(const char *name, size_t index)
{
    char digits[9] = "";

    memcpy(digits, name + 8 * index, 8);
    return (uint32_t)strtoul(digits, NULL, 16);
}

/* Returns 0 if the segment has no valid header. */
static uint32_t read_segment_bytes(int dir, const char *name)
{
    uint8_t header[PAGE_HEADER_BYTES];
    uint32_t bytes, block_bytes;

    if (!read_at(dir, name, 0, header, sizeof(header)))
        return 0;
    memcpy(&bytes, header + PAGE_SEGMENT_BYTES, sizeof(bytes));
    memcpy(&block_bytes, header + PAGE_BLOCK_BYTES, sizeof(block_bytes));
    return bytes >= SEGMENT_MIN && bytes <= SEGMENT_MAX && !(bytes & (bytes - 1)) &&
                   block_bytes == WAL_PAGE_BYTES
               ? bytes
               : 0;
}

bool wal_list(struct wal_listing *ret, int dir, const char *suffix, struct arena *mem)
{
    const char **names = postgres_list_names(dir, mem);
    size_t count = 0;

    *ret = (struct wal_listing){0};
    if (!names)
        return false;
    for (; names[count]; count++) {
        if (!ret->segment_bytes && is_segment_name(names[count], suffix))
            ret->segment_bytes = read_segment_bytes(dir, names[count]);
    }
    struct wal_segment *items = arena_array(mem, count + 1, sizeof(*items));

    ret->items = items;
    for (size_t i = 0; ret->segment_bytes && i < count; i++) {
        if (!is_segment_name(names[i], suffix))
            continue;
        struct wal_segment *s = &items[ret->count++];

        snprintf(s->file.s, sizeof(s->file.s), "%s", names[i]);
        s->timeline = parse_part(names[i], 0);
        s->lsn = ((uint64_t)parse_part(names[i], 1) << 32) +
                 (uint64_t)parse_part(names[i], 2) * ret->segment_bytes;
        s->is_open = names[i][WAL_NAME_LEN] != '\0';
    }
    return true;
}

struct wal_name wal_format_name(uint32_t timeline, uint64_t lsn, uint32_t segment_bytes,
                                const char *suffix)
{
    struct wal_name name;

    snprintf(name.s, sizeof(name.s), "%08" PRIX32 "%08" PRIX32 "%08" PRIX32 "%.8s", timeline,
             (uint32_t)(lsn >> 32), (uint32_t)lsn / segment_bytes, suffix);
    return name;
}

bool wal_is_page_at(const uint8_t *page, uint64_t lsn)
{
    return (page[0] || page[1]) && memcmp(page + PAGE_ADDRESS, &lsn, sizeof(lsn)) == 0;
}

bool wal_is_used(int dir, const struct wal_segment *segment)
{
    uint8_t header[PAGE_HEADER_BYTES];

    return read_at(dir, segment->file.s, 0, header, sizeof(header)) &&
           wal_is_page_at(header, segment->lsn);
}

uint64_t wal_find_gap(int dir, const struct wal_listing *all, uint64_t lsn)
{
    uint64_t first = all->segment_bytes ? lsn - lsn % all->segment_bytes : lsn, next = first;
    bool follows_open = false;

    for (size_t i = 0; i < all->count; i++) {
        const struct wal_segment *s = &all->items[i];

        if (s->lsn < next || !wal_is_used(dir, s))
            continue;
        if (follows_open)
            return next - all->segment_bytes;
        if (s->lsn > next)
            return next;
        next += all->segment_bytes;
        follows_open = s->is_open;
    }
    return next == first ? first : 0;
}
