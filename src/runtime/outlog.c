#include "runtime/outlog.h"
#include "base/mem.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_FORMAT "out-%020llu"
#define NAME_LEN    24
/* Without the beginning of a line, times are kept when a second and so many bytes, or ten seconds, have passed 
 * since the last one. */
#define TIME_APART_MS 1000
#define TIME_LONG_MS  10000
#define TIME_BYTES    16

struct segment {
    uint64_t offset, len;
};

struct segments { /* by offset */
    struct segment *items;
    size_t count;
};

struct outlog {
    int dir_fd, fd;
    uint64_t file_bytes;
    uint32_t files;
    uint64_t used_bytes, end; /* of the current file; of everything */
    /* Of the current file, made with the first one: a start does not wait for that. -1: none; `timeless`: none are
     * kept. */
    int times_fd;
    bool timeless;
    uint64_t begin; /* of the current file */
    uint64_t times_bytes;
    bool mid_line;
    struct outlog_moment last;
};

static void segment_name(char name[NAME_LEN + 1], uint64_t offset)
{
    snprintf(name, NAME_LEN + 1, NAME_FORMAT, (unsigned long long)offset);
}

static void times_name(char name[NAME_LEN + 1], uint64_t offset)
{
    snprintf(name, NAME_LEN + 1, "at-%020llu", (unsigned long long)offset);
}

static int compare_segment(const void *a, const void *b)
{
    const struct segment *x = a, *y = b;
    return x->offset < y->offset ? -1 : x->offset > y->offset;
}

static struct segments list(int dir_fd)
{
    struct segments s = {0};
    size_t cap = 0;
    int fd = openat(dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (dir == NULL)
        return s;
    for (struct dirent *e; (e = readdir(dir)) != NULL;) {
        struct stat st;
        char *end;
        if (strlen(e->d_name) != NAME_LEN || strncmp(e->d_name, "out-", 4) != 0)
            continue;
        uint64_t offset = strtoull(e->d_name + 4, &end, 10);
        if (*end != '\0' || fstatat(dir_fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        if (s.count == cap)
            s.items = mem_grow(s.items, cap = 2 * cap + 8, sizeof *s.items);
        s.items[s.count++] = (struct segment){offset, (uint64_t)st.st_size};
    }
    closedir(dir);
    if (s.count > 0)
        qsort(s.items, s.count, sizeof *s.items, compare_segment);
    return s;
}

static void open_times(struct outlog *o)
{
    char name[NAME_LEN + 1];
    times_name(name, o->begin);
    o->times_fd =
        openat(o->dir_fd, name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static bool open_segment(struct outlog *o)
{
    char name[NAME_LEN + 1];
    segment_name(name, o->end);
    int fd = openat(o->dir_fd, name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return false;
    if (o->fd >= 0)
        close(o->fd);
    if (o->times_fd >= 0)
        close(o->times_fd);
    o->times_fd = -1;
    o->timeless = false;
    o->begin = o->end;
    o->times_bytes = 0;
    o->last = (struct outlog_moment){0};
    o->fd = fd;
    o->used_bytes = 0;
    return true;
}

static uint32_t drop_oldest(int dir_fd, uint32_t files)
{
    struct segments s = list(dir_fd);
    uint32_t dropped = 0;
    for (size_t i = 0; i + files < s.count; i++) {
        char name[NAME_LEN + 1];
        segment_name(name, s.items[i].offset);
        dropped += unlinkat(dir_fd, name, 0) == 0;
        times_name(name, s.items[i].offset);
        unlinkat(dir_fd, name, 0);
    }
    mem_free(s.items);
    return dropped;
}

uint32_t outlog_trim(const char *dir)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return 0;
    uint32_t dropped = drop_oldest(dir_fd, 1);
    close(dir_fd);
    return dropped;
}

struct outlog *outlog_open(const char *dir, uint64_t file_bytes, uint32_t files)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return NULL;
    struct outlog *o = mem_alloc(sizeof *o);
    *o = (struct outlog){.dir_fd = dir_fd, .fd = -1, .times_fd = -1};
    o->file_bytes = file_bytes > 0 ? file_bytes : OUTLOG_FILE_BYTES;
    o->files = files > 0 ? files : OUTLOG_FILES;
    struct segments s = list(dir_fd);
    if (s.count > 0)
        o->end = s.items[s.count - 1].offset + s.items[s.count - 1].len;
    mem_free(s.items);
    if (!open_segment(o)) {
        outlog_close(o);
        return NULL;
    }
    if (s.count >= o->files)
        (void)drop_oldest(o->dir_fd, o->files);
    return o;
}

void outlog_close(struct outlog *o)
{
    if (o == NULL)
        return;
    int why = errno;
    if (o->fd >= 0)
        close(o->fd);
    if (o->times_fd >= 0)
        close(o->times_fd);
    close(o->dir_fd);
    mem_free(o);
    errno = why;
}

static void keep_time(struct outlog *o, int64_t wall_ms, bool begins_line)
{
    int64_t passed_ms = wall_ms - o->last.wall_ms;
    bool far = o->end - o->last.offset >= TIME_BYTES || passed_ms >= TIME_LONG_MS;
    bool exact = begins_line && passed_ms > 0 && o->times_bytes < o->file_bytes;
    if (o->timeless || (!exact && passed_ms >= 0 && (passed_ms < TIME_APART_MS || !far)))
        return;
    o->times_bytes += sizeof o->last;
    o->last = (struct outlog_moment){.offset = o->end, .wall_ms = wall_ms};
    if (o->times_fd < 0)
        open_times(o);
    if (o->times_fd < 0 || write(o->times_fd, &o->last, sizeof o->last) != sizeof o->last)
        o->timeless = true; /* a part of one would spoil what follows */
}

void outlog_write(struct outlog *o, const void *data, size_t len, int64_t wall_ms)
{
    const uint8_t *p = data;
    while (len > 0) {
        if (o->used_bytes >= o->file_bytes && open_segment(o))
            (void)drop_oldest(o->dir_fd, o->files);
        keep_time(o, wall_ms, !o->mid_line || memchr(p, '\n', len - 1) != NULL);
        size_t part = len;
        if (o->used_bytes < o->file_bytes && part > o->file_bytes - o->used_bytes)
            part = (size_t)(o->file_bytes - o->used_bytes);
        ssize_t wrote = write(o->fd, p, part);
        if (wrote < 0 && errno == EINTR)
            continue;
        if (wrote <= 0)
            return;
        o->mid_line = p[wrote - 1] != '\n';
        p += wrote;
        len -= (size_t)wrote;
        o->used_bytes += (uint64_t)wrote;
        o->end += (uint64_t)wrote;
    }
}

static void read_segment(int dir_fd, const struct segment *s, uint64_t from, size_t max,
                         struct buf *out)
{
    char name[NAME_LEN + 1];
    segment_name(name, s->offset);
    int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return;
    buf_reserve(out, max);
    ssize_t got = pread(fd, out->data + out->len, max, (off_t)(from - s->offset));
    if (got > 0)
        out->len += (size_t)got;
    close(fd);
}

static void read_from(int dir_fd, const struct segments *s, uint64_t from, struct buf *out,
                      uint64_t *ret_offset)
{
    size_t began = out->len;
    *ret_offset = from;
    for (size_t i = 0; i < s->count; i++) {
        const struct segment *g = &s->items[i];
        uint64_t at = from + (out->len - began);
        if (at < g->offset && out->len == began)
            *ret_offset = from = at = g->offset; /* what came before was rotated away */
        size_t room = OUTLOG_READ_MAX - (out->len - began);
        if (at < g->offset || at >= g->offset + g->len || room == 0)
            continue;
        uint64_t left = g->offset + g->len - at;
        read_segment(dir_fd, g, at, left < room ? (size_t)left : room, out);
    }
}

/* NULL: it has none. */
static FILE *open_moments(int dir_fd, uint64_t segment)
{
    char name[NAME_LEN + 1];
    times_name(name, segment);
    int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    return fd < 0 ? NULL : fdopen(fd, "r");
}

void outlog_moments(const char *dir, uint64_t from, uint64_t to, struct buf *out)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return;
    struct segments s = list(dir_fd);
    for (size_t i = 0; i < s.count; i++) {
        const struct segment *g = &s.items[i];
        struct outlog_moment m;
        FILE *file =
            g->offset < to && g->offset + g->len > from ? open_moments(dir_fd, g->offset) : NULL;
        while (file != NULL && fread(&m, sizeof m, 1, file) == 1)
            buf_append(out, &m, sizeof m);
        if (file != NULL)
            fclose(file);
    }
    mem_free(s.items);
    close(dir_fd);
}

/* The last moment of a file that is not after `wall_ms`. False: all of them are, or it has none. */
static bool last_before(int dir_fd, uint64_t segment, int64_t wall_ms, uint64_t *ret_offset)
{
    struct outlog_moment m;
    bool found = false;
    FILE *file = open_moments(dir_fd, segment);
    while (file != NULL && fread(&m, sizeof m, 1, file) == 1) {
        if (m.wall_ms > wall_ms)
            continue;
        *ret_offset = m.offset;
        found = true;
    }
    if (file != NULL)
        fclose(file);
    return found;
}

/* A clock that was set back leaves later times before earlier ones: the last earlier one counts. */
uint64_t outlog_since(const char *dir, int64_t wall_ms)
{
    uint64_t offset = 0;
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return 0;
    struct segments s = list(dir_fd);
    for (size_t i = s.count; i > 0; i--)
        if (last_before(dir_fd, s.items[i - 1].offset, wall_ms, &offset))
            break;
    mem_free(s.items);
    close(dir_fd);
    return offset;
}

int outlog_read(const char *dir, const struct outlog_from *from, struct buf *out,
                uint64_t *ret_offset, uint64_t *ret_next)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return 1;
    struct segments s = list(dir_fd);
    int rc = s.count == 0;
    if (rc == 0) {
        const struct segment *last = &s.items[s.count - 1];
        uint64_t end = last->offset + last->len;
        uint64_t tail = from->tail_bytes > 0 ? from->tail_bytes : OUTLOG_TAIL_BYTES;
        uint64_t offset = from->offset;
        tail = tail < OUTLOG_READ_MAX ? tail : OUTLOG_READ_MAX;
        if (offset == 0 && !from->exact)
            offset = end > tail ? end - tail : 0;
        size_t began = out->len;
        read_from(dir_fd, &s, offset < end ? offset : end, out, ret_offset);
        *ret_next = *ret_offset + (out->len - began);
    }
    mem_free(s.items);
    close(dir_fd);
    return rc;
}
