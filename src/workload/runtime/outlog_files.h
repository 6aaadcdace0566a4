#ifndef KITH_RUNTIME_OUTLOG_FILES_H
#define KITH_RUNTIME_OUTLOG_FILES_H
/*
 * The files that hold an instance's output in its run directory. OFFSET (20 digits) is the position of a segment's
 * first byte in the instance's entire output, so a position stays valid across rotations and restarts.
 *
 *     out-OFFSET   a segment: the bytes as they were printed
 *     ix-OFFSET    its marks, each of two 64-bit numbers: an offset, and milliseconds << 8 | starts << 7 | stream
 *     at-OFFSET    the marks of earlier releases: an offset and milliseconds, up to ten seconds apart
 *
 * Within a segment, the offsets and times of marks do not decrease. Offsets that no segment covers are a gap: before
 * the first segment the output has expired, and between segments it could not be written.
 *
 * kith-run writes and kithd reads, concurrently and without locks. Files are only appended to or removed whole, and a
 * mark is written before the bytes that it describes.
 */
#include "core/wire/gen/logs.h"
#include "lib/base/buf.h"

#define OUTLOG_MARK_BYTES 16
#define OUTLOG_COPY_MAX   (32u << 20) /* limits how long a copy blocks reading the service's output */

/* An index entry: the time and the stream of the output from `offset` to the next mark. */
struct outlog_mark {
    uint64_t offset;
    int64_t wall_ms;
    enum log_stream stream;
    bool starts; /* a new line begins, even if the previous one has no newline */
};

struct outlog_segment {
    uint64_t offset, len;
    uint64_t marks;
    bool legacy;               /* it has no file ix-OFFSET */
    int64_t first_ms, last_ms; /* from its marks, or else from the file's mtime */
};

struct outlog_segments { /* sorted by offset; free `items` with mem_free() */
    struct outlog_segment *items;
    size_t count;
};

struct outlog_name {
    char s[32];
};

struct outlog_name outlog_data_name(uint64_t offset);
struct outlog_name outlog_marks_name(uint64_t offset);

struct outlog_segments outlog_segments_list(int dir_fd);
uint64_t outlog_segment_disk_bytes(const struct outlog_segment *s);
void outlog_segment_remove(int dir_fd, uint64_t offset);

/* Removes the oldest segments while the total exceeds `max_bytes`, or their last output is before `oldest_ms`. The
 * last segment stays, because it may be open and it holds the current offset. An oversized segment, written under a
 * larger retention, is replaced by its tail. Returns the number of segments removed entirely. */
uint32_t outlog_segments_trim(int dir_fd, const struct outlog_segments *s, uint64_t max_bytes,
                              int64_t oldest_ms);

void outlog_mark_encode(uint64_t out[2], const struct outlog_mark *m);

/* Appends the marks that describe [from, to) of the segment, as an array. A segment without marks yields one. */
void outlog_marks_read(int dir_fd, const struct outlog_segment *s, uint64_t from, uint64_t to,
                       struct buf *out);

/* The offset of the first mark after `wall_ms`, or the end of the segment. With `earlier`, that of the mark before. */
uint64_t outlog_marks_find_time(int dir_fd, const struct outlog_segment *s, int64_t wall_ms,
                                bool earlier);

/* The number of marks at or before an offset. */
uint64_t outlog_marks_count_to(int dir_fd, const struct outlog_segment *s, uint64_t offset);

#endif
