#include "workload/runtime/outlog_files.h"

#include "lib/base/mem.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATA_PREFIX    "out-"
#define OFFSET_DIGITS  20
#define MARK_STARTS    0x80u
#define MARK_STREAM    0x03u
#define MARKS_PER_READ 256
#define LINE_SEARCH    (16 << 10)
#define TEMP_FILE      "out.new"

static struct outlog_name file_name(const char *prefix, uint64_t offset)
{
    struct outlog_name name;

    snprintf(name.s, sizeof(name.s), "%.4s%020" PRIu64, prefix, offset);
    return name;
}

struct outlog_name outlog_data_name(uint64_t offset)
{
    return file_name(DATA_PREFIX, offset);
}

struct outlog_name outlog_marks_name(uint64_t offset)
{
    return file_name("ix-", offset);
}

/* ---- marks ---- */

void outlog_mark_encode(uint64_t out[2], const struct outlog_mark *m)
{
    out[0] = m->offset;
    out[1] = (uint64_t)m->wall_ms << 8 | (m->starts ? MARK_STARTS : 0) | (uint64_t)m->stream;
}

static struct outlog_mark decode_mark(const struct outlog_segment *s, const uint64_t raw[2])
{
    if (s->legacy)
        return (struct outlog_mark){.offset = raw[0], .wall_ms = (int64_t)(raw[1] << 8 >> 8)};
    return (struct outlog_mark){.offset = raw[0],
                                .wall_ms = (int64_t)(raw[1] >> 8),
                                .stream = (enum log_stream)(raw[1] & MARK_STREAM),
                                .starts = raw[1] & MARK_STARTS};
}

static int open_marks(int dir_fd, const struct outlog_segment *s)
{
    return openat(dir_fd, file_name(s->legacy ? "at-" : "ix-", s->offset).s,
                  O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
}

/* A mark that cannot be read is the end of the segment. */
static struct outlog_mark mark_at(int fd, const struct outlog_segment *s, uint64_t index)
{
    uint64_t raw[2];

    if (pread(fd, raw, sizeof(raw), (off_t)(index * sizeof(raw))) != sizeof(raw))
        return (struct outlog_mark){.offset = s->offset + s->len, .wall_ms = s->last_ms};
    return decode_mark(s, raw);
}

/* The number of marks that exceed neither bound. */
static uint64_t count_marks(int fd, const struct outlog_segment *s, uint64_t offset,
                            int64_t wall_ms)
{
    uint64_t low = 0, high = s->marks;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        struct outlog_mark m = mark_at(fd, s, middle);

        if (m.offset <= offset && m.wall_ms <= wall_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void close_file(int fd)
{
    if (fd >= 0)
        close(fd);
}

uint64_t outlog_marks_count_to(int dir_fd, const struct outlog_segment *s, uint64_t offset)
{
    int fd = open_marks(dir_fd, s);
    uint64_t count = count_marks(fd, s, offset, INT64_MAX);

    close_file(fd);
    return count;
}

uint64_t outlog_marks_find_time(int dir_fd, const struct outlog_segment *s, int64_t wall_ms,
                                bool earlier)
{
    int fd = open_marks(dir_fd, s);
    uint64_t index = count_marks(fd, s, UINT64_MAX, wall_ms), end = s->offset + s->len;
    uint64_t offset = end;

    if (earlier && index == 0)
        offset = s->offset;
    else if (index - earlier < s->marks)
        offset = mark_at(fd, s, index - earlier).offset;
    close_file(fd);
    return offset < s->offset ? s->offset : offset < end ? offset : end;
}

void outlog_marks_read(int dir_fd, const struct outlog_segment *s, uint64_t from, uint64_t to,
                       struct buf *out)
{
    int fd = open_marks(dir_fd, s);
    uint64_t index = count_marks(fd, s, from, INT64_MAX), raw[MARKS_PER_READ][2];
    struct outlog_mark m = {.offset = s->offset, .wall_ms = s->first_ms};

    if (index > 0)
        m = mark_at(fd, s, index - 1);
    buf_append(out, &m, sizeof(m));
    while (index < s->marks && m.offset < to) {
        ssize_t got = pread(fd, raw, sizeof(raw), (off_t)(index * sizeof(*raw)));

        if (got < (ssize_t)sizeof(*raw))
            break;
        for (size_t i = 0; i < (size_t)got / sizeof(*raw) && m.offset < to; i++, index++) {
            m = decode_mark(s, raw[i]);
            if (m.offset < to)
                buf_append(out, &m, sizeof(m));
        }
    }
    close_file(fd);
}

/* ---- segments ---- */

static void describe_marks(int dir_fd, struct outlog_segment *s)
{
    struct stat st;
    int fd = open_marks(dir_fd, s);

    s->legacy = fd < 0;
    if (s->legacy)
        fd = open_marks(dir_fd, s);
    if (fd >= 0 && fstat(fd, &st) == 0)
        s->marks = (uint64_t)st.st_size / OUTLOG_MARK_BYTES;
    if (s->marks > 0)
        s->first_ms = mark_at(fd, s, 0).wall_ms;
    if (s->marks > 0 && !s->legacy) /* legacy marks lag behind the output */
        s->last_ms = mark_at(fd, s, s->marks - 1).wall_ms;
    close_file(fd);
}

static bool describe_segment(int dir_fd, const char *name, struct outlog_segment *ret)
{
    const char *digits = name + strlen(DATA_PREFIX);
    struct stat st;

    if (strncmp(name, DATA_PREFIX, strlen(DATA_PREFIX)) != 0 || strlen(digits) != OFFSET_DIGITS ||
        strspn(digits, "0123456789") != OFFSET_DIGITS ||
        fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
        return false;
    *ret =
        (struct outlog_segment){.offset = strtoull(digits, NULL, 10), .len = (uint64_t)st.st_size};
    ret->first_ms = ret->last_ms = st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;
    describe_marks(dir_fd, ret);
    return ret->offset <= INT64_MAX;
}

static int compare_segments(const void *a, const void *b)
{
    const struct outlog_segment *x = a, *y = b;

    return (x->offset > y->offset) - (x->offset < y->offset);
}

/* The writer may have filled one segment and begun the next between their two stat() calls. */
static void close_false_gaps(int dir_fd, struct outlog_segments *s)
{
    for (size_t i = 0; i + 1 < s->count; i++) {
        struct outlog_segment *seg = &s->items[i], again;

        if (seg->offset + seg->len >= seg[1].offset)
            continue;
        if (describe_segment(dir_fd, outlog_data_name(seg->offset).s, &again))
            *seg = again;
        else
            seg->len =
                seg[1].offset - seg->offset; /* it has just expired, which a later read detects */
    }
}

/* readdir() may miss a file that is created meanwhile, and see a later one. */
static bool has_missed_segment(int dir_fd, const struct outlog_segments *s)
{
    for (size_t i = 0; i + 1 < s->count; i++) {
        uint64_t end = s->items[i].offset + s->items[i].len;

        if (s->items[i].len > 0 && end < s->items[i + 1].offset &&
            faccessat(dir_fd, outlog_data_name(end).s, F_OK, 0) == 0)
            return true;
    }
    return false;
}

static struct outlog_segments list_once(int dir_fd)
{
    struct outlog_segments s = {0};
    struct outlog_segment found;
    size_t capacity = 0;
    int fd = openat(dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (!dir) {
        close_file(fd);
        return s;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (!describe_segment(dir_fd, e->d_name, &found))
            continue;
        MEM_RESERVE_ONE(s.items, s.count, capacity);
        s.items[s.count++] = found;
    }
    closedir(dir);
    if (s.count > 0)
        qsort(s.items, s.count, sizeof(*s.items), compare_segments);
    close_false_gaps(dir_fd, &s);
    return s;
}

struct outlog_segments outlog_segments_list(int dir_fd)
{
    struct outlog_segments s = list_once(dir_fd);

    for (int retries = 3; retries > 0 && has_missed_segment(dir_fd, &s); retries--) {
        mem_free(s.items);
        s = list_once(dir_fd);
    }
    return s;
}

uint64_t outlog_segment_disk_bytes(const struct outlog_segment *s)
{
    return s->len + s->marks * OUTLOG_MARK_BYTES;
}

void outlog_segment_remove(int dir_fd, uint64_t offset)
{
    unlinkat(dir_fd, outlog_data_name(offset).s, 0);
    unlinkat(dir_fd, outlog_marks_name(offset).s, 0);
    unlinkat(dir_fd, file_name("at-", offset).s, 0);
}

/* ---- retention ---- */

/* Finds an offset, at a line start if one is near, from which the segment's tail and its marks take at most `bytes`. */
static uint64_t find_tail_start(int dir_fd, int data_fd, const struct outlog_segment *s,
                                uint64_t bytes)
{
    uint64_t end = s->offset + s->len, start = end - (s->len < bytes ? s->len : bytes);
    char text[LINE_SEARCH];

    for (uint64_t marks; start < end;
         start += (end - start + marks - bytes) / OUTLOG_MARK_BYTES + 1) {
        marks = (s->marks - outlog_marks_count_to(dir_fd, s, start) + 1) * OUTLOG_MARK_BYTES;
        if (end - start + marks <= bytes)
            break;
    }
    ssize_t got = pread(data_fd, text, sizeof(text), (off_t)(start - s->offset));
    const char *newline = got > 0 ? memchr(text, '\n', (size_t)got) : NULL;

    return newline ? start + (uint64_t)(newline - text) + 1 : start;
}

static int create_file(int dir_fd, const char *name)
{
    return openat(dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static bool copy_marks(int dir_fd, const struct outlog_segment *s, uint64_t from)
{
    struct buf marks = {0}, file = {0};
    int fd = create_file(dir_fd, outlog_marks_name(from).s);

    outlog_marks_read(dir_fd, s, from, s->offset + s->len, &marks);
    for (size_t at = 0; at < marks.len; at += sizeof(struct outlog_mark)) {
        struct outlog_mark *m = (void *)(marks.data + at);
        uint64_t raw[2];

        m->offset = m->offset > from ? m->offset : from;
        outlog_mark_encode(raw, m);
        buf_append(&file, raw, sizeof(raw));
    }
    bool copied = fd >= 0 && write(fd, file.data, file.len) == (ssize_t)file.len;

    close_file(fd);
    buf_deinit(&marks);
    buf_deinit(&file);
    return copied;
}

/* Atomically creates a new segment from the tail of a closed one. */
static bool copy_tail(int dir_fd, const struct outlog_segment *s, uint64_t bytes)
{
    int from_fd = openat(dir_fd, outlog_data_name(s->offset).s, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    uint64_t start = find_tail_start(dir_fd, from_fd, s, bytes), end = s->offset + s->len;
    bool possible = from_fd >= 0 && start > s->offset && start < end;
    int to_fd = possible ? create_file(dir_fd, TEMP_FILE) : -1;
    off_t at = (off_t)(start - s->offset);
    bool copied = to_fd >= 0 &&
                  sendfile(to_fd, from_fd, &at, end - start) == (ssize_t)(end - start) &&
                  copy_marks(dir_fd, s, start) &&
                  renameat(dir_fd, TEMP_FILE, dir_fd, outlog_data_name(start).s) == 0;

    if (possible && !copied) {
        unlinkat(dir_fd, TEMP_FILE, 0);
        unlinkat(dir_fd, outlog_marks_name(start).s, 0);
    }
    close_file(from_fd);
    close_file(to_fd);
    return copied;
}

uint32_t outlog_segments_trim(int dir_fd, const struct outlog_segments *s, uint64_t max_bytes,
                              int64_t oldest_ms)
{
    uint64_t total = 0;
    uint32_t removed = 0;

    for (size_t i = 0; i < s->count; i++)
        total += outlog_segment_disk_bytes(&s->items[i]);
    for (; removed + 1 < s->count; removed++) {
        const struct outlog_segment *oldest = &s->items[removed];

        if (total <= max_bytes && oldest->last_ms >= oldest_ms)
            break;
        total -= outlog_segment_disk_bytes(oldest);
        uint64_t remaining = total < max_bytes ? max_bytes - total : 0;
        bool shortened =
            remaining > max_bytes / 4 && oldest->last_ms >= oldest_ms &&
            copy_tail(dir_fd, oldest, remaining < OUTLOG_COPY_MAX ? remaining : OUTLOG_COPY_MAX);

        outlog_segment_remove(dir_fd, oldest->offset);
        if (shortened)
            break;
    }
    return removed;
}
