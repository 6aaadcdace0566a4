#include "workload/runtime/outlog_reader.h"

#include "lib/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define UTF8_MAX 4

static uint64_t min_offset(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t segment_end(const struct outlog_segment *s)
{
    return s->offset + s->len;
}

bool outlog_reader_open(struct outlog_reader *r, const char *dir)
{
    *r = (struct outlog_reader){.dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (r->dir_fd < 0)
        return false;
    r->segments = outlog_segments_list(r->dir_fd);
    if (r->segments.count == 0) {
        close(r->dir_fd);
        return false;
    }
    r->first = r->segments.items[0].offset;
    r->stop = r->end = segment_end(&r->segments.items[r->segments.count - 1]);
    return true;
}

void outlog_reader_close(struct outlog_reader *r)
{
    close(r->dir_fd);
    mem_free(r->segments.items);
    buf_deinit(&r->text);
    buf_deinit(&r->marks);
}

void outlog_reader_seek(struct outlog_reader *r, uint64_t from, uint64_t stop)
{
    r->next = min_offset(from, r->end);
    r->stop = min_offset(stop, r->end);
    r->text_offset = r->next;
    buf_reset(&r->text);
}

/* ---- positions ---- */

/* Returns the segment that contains the offset, or else the next one. NULL at the end. */
static const struct outlog_segment *segment_from(const struct outlog_reader *r, uint64_t offset)
{
    for (size_t i = 0; i < r->segments.count; i++) {
        if (offset < segment_end(&r->segments.items[i]))
            return &r->segments.items[i];
    }
    return NULL;
}

uint64_t outlog_reader_tail(const struct outlog_reader *r, uint64_t bytes)
{
    bytes = bytes ? bytes : OUTLOG_TAIL_BYTES;
    return r->end - r->first >= bytes ? r->end - bytes : 0;
}

uint64_t outlog_reader_since(const struct outlog_reader *r, int64_t wall_ms)
{
    for (size_t i = 0; i < r->segments.count; i++) {
        const struct outlog_segment *s = &r->segments.items[i];

        if (s->last_ms < wall_ms)
            continue;
        if (s->first_ms >= wall_ms) /* a gap before this segment may be in the range */
            return i ? segment_end(s - 1) : 0;
        return outlog_marks_find_time(r->dir_fd, s, wall_ms - !s->legacy, /* earlier= */ s->legacy);
    }
    return r->end;
}

uint64_t outlog_reader_until(const struct outlog_reader *r, int64_t wall_ms)
{
    for (size_t i = r->segments.count; i-- > 0;) {
        const struct outlog_segment *s = &r->segments.items[i];
        uint64_t with_gap = i + 1 < r->segments.count ? s[1].offset : r->end;

        if (s->first_ms <= wall_ms)
            return s->last_ms <= wall_ms ? with_gap
                                         : outlog_marks_find_time(r->dir_fd, s, wall_ms, false);
    }
    return r->first;
}

uint64_t outlog_reader_window_start(const struct outlog_reader *r, uint64_t before, uint64_t bytes,
                                    bool *ret_cut)
{
    uint64_t start = before;

    *ret_cut = false;
    for (size_t i = r->segments.count; i-- > 0;) {
        const struct outlog_segment *s = &r->segments.items[i];

        if (s->offset >= start)
            continue;
        if (segment_end(s) < start)
            return start == before ? segment_end(s) : start;
        start = s->offset;
        *ret_cut = before - start > bytes;
        if (*ret_cut)
            return before - bytes;
    }
    return start == before ? 0 : start;
}

/* ---- bytes ---- */

/* Returns 0 or -errno. A file that has shrunk counts as removed. */
static int read_segment(const struct outlog_reader *r, const struct outlog_segment *s,
                        uint64_t from, size_t len, struct buf *out)
{
    int fd = openat(r->dir_fd, outlog_data_name(s->offset).s, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

    if (fd < 0)
        return -errno;
    buf_reserve(out, len);
    ssize_t got = pread(fd, out->data + out->len, len, (off_t)(from - s->offset));
    int rc = got < 0 ? -errno : (size_t)got < len ? -ENOENT : 0;

    close(fd);
    if (rc == 0)
        out->len += len;
    return rc;
}

/* Appends the contiguous prefix of [from, to). Returns the result of the last read. */
static int read_range(const struct outlog_reader *r, uint64_t from, uint64_t to, struct buf *text,
                      struct buf *marks)
{
    const struct outlog_segment *s;

    to = min_offset(to, from + OUTLOG_READ_MAX);
    while (from < to && (s = segment_from(r, from)) != NULL && s->offset <= from) {
        uint64_t end = min_offset(to, segment_end(s));

        if (marks) /* read the marks first, because they are removed after the data */
            outlog_marks_read(r->dir_fd, s, from, end, marks);
        int rc = read_segment(r, s, from, (size_t)(end - from), text);

        if (rc != 0)
            return rc;
        from = end;
    }
    return 0;
}

uint64_t outlog_reader_read(struct outlog_reader *r, uint64_t from, struct buf *out)
{
    size_t before = out->len;

    for (const struct outlog_segment *s; (s = segment_from(r, from)) != NULL;
         from = segment_end(s)) {
        from = from > s->offset ? from : s->offset;
        if (read_range(r, from, r->end, out, /* marks= */ NULL) != -ENOENT || out->len > before)
            return from;
    }
    return r->end;
}

/* ---- records ---- */

static int emit_gap(struct outlog_reader *r, enum log_gap kind, uint64_t end,
                    struct log_record *ret)
{
    const struct outlog_segment *after = segment_from(r, end);

    after = after ? after : &r->segments.items[r->segments.count - 1];
    *ret = (struct log_record){.offset = r->next,
                               .time_ms = after->first_ms,
                               .stream = LOG_STREAM_KITH,
                               .gap = kind,
                               .gap_bytes = end - r->next};
    outlog_reader_seek(r, end, r->stop);
    return 1;
}

/* Returns the length of the record at `next`, or 0 if the buffer ends within it. */
static size_t measure_record(struct outlog_reader *r, const uint8_t *text, size_t buffered)
{
    const struct outlog_mark *marks = (const void *)r->marks.data;
    size_t count = r->marks.len / sizeof(*marks), limit = min_offset(buffered, LOG_RECORD_TEXT_MAX);
    const uint8_t *newline = memchr(text, '\n', limit);
    size_t len = newline ? (size_t)(newline - text) + 1 : limit;

    while (r->mark + 1 < count && marks[r->mark + 1].offset <= r->next)
        r->mark++;
    for (size_t i = r->mark + 1; i < count && marks[i].offset < r->next + len; i++) {
        if (marks[i].offset > r->next &&
            (marks[i].starts || marks[i].stream != marks[r->mark].stream))
            return (size_t)(marks[i].offset - r->next);
    }
    if (newline || limit == buffered)
        return newline ? len : 0;
    for (size_t cut = len; cut > len - UTF8_MAX; cut--) {
        if ((text[cut] & 0xc0) != 0x80)
            return cut;
    }
    return len;
}

static size_t buffered_bytes(const struct outlog_reader *r)
{
    return r->text.len - (size_t)(r->next - r->text_offset);
}

static size_t measure_buffered(struct outlog_reader *r)
{
    size_t buffered = buffered_bytes(r);

    return buffered ? measure_record(r, r->text.data + r->text.len - buffered, buffered) : 0;
}

static int refill_buffer(struct outlog_reader *r)
{
    outlog_reader_seek(r, r->next, r->stop);
    buf_reset(&r->marks);
    r->mark = 0;
    int rc = read_range(r, r->next, r->stop, &r->text, &r->marks);

    return r->text.len ? 0 : rc;
}

int outlog_reader_next(struct outlog_reader *r, struct log_record *ret)
{
    if (r->next >= r->stop)
        return 0;
    size_t len = measure_buffered(r);

    if (len == 0) {
        const struct outlog_segment *s = segment_from(r, r->next);

        if (r->next < r->first)
            return emit_gap(r, LOG_GAP_EXPIRED, r->first, ret);
        if (!s || r->next < s->offset)
            return emit_gap(r, LOG_GAP_UNWRITTEN, s ? s->offset : r->end, ret);
        int rc = refill_buffer(r);

        if (rc != 0)
            return rc == -ENOENT ? emit_gap(r, LOG_GAP_EXPIRED, segment_end(s), ret) : rc;
        len = measure_buffered(r);
    }
    const struct outlog_mark *mark =
        (const struct outlog_mark *)(const void *)r->marks.data + r->mark;
    size_t buffered = buffered_bytes(r);

    if (len == 0 && r->now_ms && r->next + buffered == r->end && mark->wall_ms <= r->now_ms &&
        r->now_ms - mark->wall_ms < OUTLOG_HOLD_MS)
        return 0;
    *ret = (struct log_record){
        .offset = r->next,
        .time_ms = mark->wall_ms,
        .stream = mark->stream,
        .text = bytes_of(r->text.data + r->text.len - buffered, len ? len : buffered)};
    r->next += ret->text.len;
    return 1;
}
