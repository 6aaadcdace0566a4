#include "workload/runtime/outlog.h"

#include "lib/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define SEGMENTS 8 /* segments per retention */
/* A larger backward step of the clock starts a new segment. A smaller one is clamped. */
#define CLOCK_STEP_MS 1000

/* The log is a series of segment files. Each has an index file of marks: entries that give the time and the stream
 * of the output from an offset on. */
struct outlog {
    int dir_fd;
    int data_fd;  /* -1: the current segment could not be created */
    int marks_fd; /* -1 until the first mark, so that a start does not wait for that file */
    uint64_t size_bytes;
    int64_t age_ms;
    uint64_t begin, end; /* of the current segment */
    uint64_t marks;
    int64_t first_ms;   /* of the current segment's output, if it has any */
    int64_t expires_ms; /* of the oldest closed segment */
    struct outlog_mark last_mark;
    bool full; /* the next line does not fit */
    bool mid_line;
    bool just_started; /* nothing was written since the process started */
    bool after_loss;   /* the current segment was created to record a gap */
};

static uint64_t segment_bytes(const struct outlog *o)
{
    return o->size_bytes / SEGMENTS;
}

static uint64_t used_bytes(const struct outlog *o)
{
    return o->end - o->begin + o->marks * OUTLOG_MARK_BYTES;
}

static int open_for_append(const struct outlog *o, struct outlog_name name)
{
    return openat(o->dir_fd, name.s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static void close_segment(struct outlog *o)
{
    if (o->data_fd >= 0)
        close(o->data_fd);
    if (o->marks_fd >= 0)
        close(o->marks_fd);
    o->data_fd = o->marks_fd = -1;
}

static void begin_segment(struct outlog *o)
{
    close_segment(o);
    o->begin = o->end;
    o->marks = 0;
    o->last_mark = (struct outlog_mark){0};
    o->full = o->after_loss = false;
    /* An empty segment at this offset may have left marks. */
    unlinkat(o->dir_fd, outlog_marks_name(o->begin).s, 0);
    o->data_fd = open_for_append(o, outlog_data_name(o->begin));
}

static bool write_mark(struct outlog *o, const struct outlog_mark *m)
{
    uint64_t raw[2];

    outlog_mark_encode(raw, m);
    if (o->marks_fd < 0)
        o->marks_fd = open_for_append(o, outlog_marks_name(o->begin));
    if (o->marks_fd < 0)
        return false;
    if (write(o->marks_fd, raw, sizeof(raw)) != sizeof(raw)) {
        /* A partial mark would misalign the following ones. */
        o->full = ftruncate(o->marks_fd, (off_t)(o->marks * sizeof(raw))) != 0;
        return false;
    }
    o->marks++;
    o->last_mark = *m;
    return true;
}

/* ---- retention ---- */

/* Reserves space for the rest of the current segment. */
static void trim_segments(struct outlog *o, int64_t wall_ms)
{
    struct outlog_segments s = outlog_segments_list(o->dir_fd);
    uint64_t remaining = used_bytes(o) < segment_bytes(o) ? segment_bytes(o) - used_bytes(o) : 0;
    uint32_t removed = outlog_segments_trim(o->dir_fd, &s, o->size_bytes - remaining,
                                            o->age_ms ? wall_ms - o->age_ms : INT64_MIN);

    o->expires_ms = INT64_MAX;
    if (o->age_ms && removed + 1 < s.count)
        o->expires_ms = s.items[removed].last_ms + o->age_ms + 1;
    mem_free(s.items);
}

static void rotate_segment(struct outlog *o, int64_t wall_ms)
{
    enum log_stream stream = o->last_mark.stream;

    begin_segment(o);
    /* This mark shows a reader that the expired output was older, even while the new segment is empty. */
    if (o->data_fd >= 0)
        (void)write_mark(o, &(struct outlog_mark){o->end, wall_ms, stream, /* starts= */ false});
    trim_segments(o, wall_ms);
}

static int64_t rotation_ms(const struct outlog *o)
{
    return o->age_ms && o->end > o->begin ? o->first_ms + o->age_ms / SEGMENTS : INT64_MAX;
}

int64_t outlog_due_ms(const struct outlog *o)
{
    return rotation_ms(o) < o->expires_ms ? rotation_ms(o) : o->expires_ms;
}

void outlog_expire(struct outlog *o, int64_t wall_ms)
{
    if (wall_ms >= rotation_ms(o) || used_bytes(o) > o->size_bytes)
        rotate_segment(o, wall_ms);
    else
        trim_segments(o, wall_ms);
}

void outlog_set_retention(struct outlog *o, const struct logs_spec *retention, int64_t wall_ms)
{
    o->size_bytes = retention->size_bytes ? retention->size_bytes : OUTLOG_SIZE_DEFAULT;
    o->age_ms = retention->age_us / 1000;
    outlog_expire(o, wall_ms);
}

uint32_t outlog_trim(const char *dir, uint64_t max_bytes, int64_t oldest_ms)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir_fd < 0)
        return 0;
    struct outlog_segments s = outlog_segments_list(dir_fd);
    uint32_t removed = outlog_segments_trim(dir_fd, &s, max_bytes, oldest_ms);

    mem_free(s.items);
    close(dir_fd);
    return removed;
}

/* ---- opening ---- */

/* After a power loss, marks may describe bytes that never reached the disk. */
static void continue_segment(struct outlog *o, const struct outlog_segment *s)
{
    o->begin = s->offset;
    o->marks = outlog_marks_count_to(o->dir_fd, s, o->end);
    o->first_ms = s->first_ms;
    o->last_mark.wall_ms = s->last_ms;
    o->data_fd = open_for_append(o, outlog_data_name(o->begin));
    o->marks_fd = open_for_append(o, outlog_marks_name(o->begin));
    o->full = o->marks_fd < 0 || ftruncate(o->marks_fd, (off_t)(o->marks * OUTLOG_MARK_BYTES)) != 0;
}

struct outlog *outlog_open(const char *dir, const struct logs_spec *retention, int64_t wall_ms)
{
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir_fd < 0)
        return NULL;
    struct outlog *o = mem_alloc(sizeof(*o));
    struct outlog_segments s = outlog_segments_list(dir_fd);
    const struct outlog_segment *last = s.count ? &s.items[s.count - 1] : NULL;

    *o = (struct outlog){.dir_fd = dir_fd, .data_fd = -1, .marks_fd = -1, .just_started = true};
    o->end = last ? last->offset + last->len : 0;
    if (last && !last->legacy)
        continue_segment(o, last);
    else
        begin_segment(o);
    int error = errno;

    mem_free(s.items);
    if (o->data_fd < 0) {
        outlog_close(o);
        errno = error;
        return NULL;
    }
    outlog_set_retention(o, retention, wall_ms);
    return o;
}

void outlog_close(struct outlog *o)
{
    if (!o)
        return;
    close_segment(o);
    close(o->dir_fd);
    mem_free(o);
}

/* ---- writing ---- */

/* Returns how much of `data` goes into the current segment. Segments end at a newline where possible, so that no
 * line expires in part. */
static size_t fit_to_segment(struct outlog *o, struct bytes data)
{
    uint64_t used = used_bytes(o) + OUTLOG_MARK_BYTES;
    size_t remaining = used < segment_bytes(o) ? (size_t)(segment_bytes(o) - used) : 0;

    if (data.len <= remaining)
        return data.len;
    const uint8_t *newline = memrchr(data.data, '\n', remaining);

    o->full = true;
    if (newline)
        return (size_t)(newline - data.data) + 1;
    if (o->end > o->begin)
        return o->mid_line ? remaining : 0;
    return remaining > 0 ? remaining : data.len;
}

/* Returns the number of bytes written, or -1 on a write error. */
static ssize_t append_output(struct outlog *o, enum log_stream stream, struct bytes data,
                             int64_t wall_ms)
{
    struct outlog_mark m = {o->end, wall_ms > o->last_mark.wall_ms ? wall_ms : o->last_mark.wall_ms,
                            stream, o->just_started};
    bool is_new = m.starts || o->marks == 0 || m.wall_ms != o->last_mark.wall_ms ||
                  stream != o->last_mark.stream;
    size_t len = fit_to_segment(o, data);

    if (len == 0)
        return 0;
    if (o->data_fd < 0 || (is_new && !write_mark(o, &m)))
        return -1;
    ssize_t wrote = write(o->data_fd, data.data, len);

    if (wrote <= 0)
        return -1;
    if (o->end == o->begin)
        o->first_ms = m.wall_ms;
    o->end += (uint64_t)wrote;
    o->mid_line = data.data[wrote - 1] != '\n';
    o->just_started = false;
    return wrote;
}

static bool drop_oldest_segment(const struct outlog *o)
{
    struct outlog_segments s = outlog_segments_list(o->dir_fd);
    size_t with_output = 0;

    for (size_t i = 0; i < s.count; i++)
        with_output += s.items[i].len > 0;
    if (with_output > 2)
        outlog_segment_remove(o->dir_fd, s.items[0].offset);
    mem_free(s.items);
    return with_output > 2;
}

/* An empty file needs no space, so its name can record the gap while the disk is still full. */
static void record_gap(struct outlog *o, size_t len)
{
    uint64_t previous = o->begin;
    bool replaces = o->after_loss && o->end == o->begin;

    o->end += len;
    begin_segment(o);
    o->after_loss = true;
    o->mid_line = false;
    if (replaces)
        outlog_segment_remove(o->dir_fd, previous);
}

void outlog_write(struct outlog *o, enum log_stream stream, struct bytes data, int64_t wall_ms)
{
    wall_ms = wall_ms > 0 ? wall_ms : 0;
    while (data.len > 0) {
        if ((o->full && o->end > o->begin) || wall_ms < o->last_mark.wall_ms - CLOCK_STEP_MS)
            rotate_segment(o, wall_ms);
        ssize_t wrote = append_output(o, stream, data, wall_ms);

        if (wrote >= 0) {
            data = bytes_of(data.data + wrote, data.len - (size_t)wrote);
        } else if (!drop_oldest_segment(o)) {
            record_gap(o, data.len);
            return;
        } else if (o->data_fd < 0) {
            begin_segment(o);
        }
    }
}
