#include "daemon/store/audit_files.h"

#include "core/audit/audit_line.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIGITS 16 /* file names are zero-padded, so that they sort numerically */
#define SUFFIX ".jsonl"

struct segment {
    uint64_t first; /* number of the first line, from the file name */
    uint64_t bytes;
};

struct segments {
    const char *dir;
    struct segment *items; /* the oldest first */
    size_t count;
    struct buf path, text; /* scratch */
};

/* ---- listing and reading segments ---- */

static const char *segment_path(struct segments *segs, const struct segment *segment)
{
    buf_reset(&segs->path);
    buf_printf(&segs->path, "%s/%0*llu" SUFFIX, segs->dir, DIGITS,
               (unsigned long long)segment->first);
    return buf_cstr(&segs->path);
}

static struct segment *add_segment(struct segments *segs, struct segment segment)
{
    segs->items = mem_grow(segs->items, segs->count + 1, sizeof(*segs->items));
    segs->items[segs->count] = segment;
    return &segs->items[segs->count++];
}

static int compare_segments(const void *a, const void *b)
{
    const struct segment *x = a, *y = b;

    return (x->first > y->first) - (x->first < y->first);
}

/* Lists the segments in `dir`. Returns 0 or -errno. Call segments_deinit() in either case. */
static int segments_init(struct segments *ret, const char *dir)
{
    DIR *stream = opendir(dir);
    struct stat st;
    uint64_t first;

    *ret = (struct segments){.dir = dir};
    if (!stream)
        return errno == ENOENT ? 0 : -errno;
    for (const struct dirent *e; (e = readdir(stream)) != NULL;) {
        if (strlen(e->d_name) > DIGITS && strcmp(e->d_name + DIGITS, SUFFIX) == 0 &&
            audit_line_read_number(&first, bytes_of(e->d_name, DIGITS)) && first &&
            fstatat(dirfd(stream), e->d_name, &st, 0) == 0)
            (void)add_segment(ret, (struct segment){first, (uint64_t)st.st_size});
    }
    closedir(stream);
    if (ret->count > 1)
        qsort(ret->items, ret->count, sizeof(*ret->items), compare_segments);
    return 0;
}

static void segments_deinit(struct segments *segs)
{
    mem_free(segs->items);
    buf_deinit(&segs->path);
    buf_deinit(&segs->text);
}

/* Reads `len` bytes into segs->text, or fewer at the end of the file. Returns 0 or -errno. */
static int read_at(struct segments *segs, const struct segment *segment, uint64_t offset,
                   size_t len)
{
    int fd = open(segment_path(segs, segment), O_RDONLY | O_CLOEXEC), r = fd < 0 ? -errno : 0;
    ssize_t got = 1;

    buf_reset(&segs->text);
    buf_reserve(&segs->text, len + 1);
    while (r == 0 && got != 0 && segs->text.len < len) {
        got = pread(fd, segs->text.data + segs->text.len, len - segs->text.len,
                    (off_t)(offset + segs->text.len));
        r = got < 0 && errno != EINTR ? -errno : 0;
        segs->text.len += got > 0 ? (size_t)got : 0;
    }
    if (fd >= 0)
        close(fd);
    return r;
}

/* Reads up to `max_len` bytes that precede the offset `end`. */
static int read_before(struct segments *segs, const struct segment *segment, uint64_t end,
                       size_t max_len)
{
    size_t len = end < max_len ? (size_t)end : max_len;

    return read_at(segs, segment, end - len, len);
}

/* Returns the length of `text` up to and including its last newline. */
static size_t complete_lines_len(struct bytes text)
{
    while (text.len && text.data[text.len - 1] != '\n')
        text.len--;
    return text.len;
}

/* Moves the last line of *rest into *ret. Returns false if *rest is empty. */
static bool pop_last_line(struct bytes *rest, struct bytes *ret)
{
    if (!rest->len)
        return false;
    size_t before = complete_lines_len(bytes_of(rest->data, rest->len - 1));

    *ret = bytes_of(rest->data + before, rest->len - before);
    rest->len = before;
    return true;
}

/* Parses a segment's last complete line; *ret points into segs->text. Returns 0, -errno, or 1 if there is no such
 * line or it is not an audit line. */
static int read_last_line(struct segments *segs, const struct segment *segment,
                          struct audit_line *ret)
{
    int r = read_before(segs, segment, segment->bytes, 2 * (size_t)AUDIT_LINE_MAX);
    struct bytes rest = bytes_of(segs->text.data, complete_lines_len(buf_bytes(&segs->text))), line;

    return r ? r : !(pop_last_line(&rest, &line) && audit_line_read(ret, line));
}

static int read_newest_line(struct segments *segs, struct audit_line *ret)
{
    int r = 1;

    for (size_t i = segs->count; r > 0 && i-- > 0;)
        r = read_last_line(segs, &segs->items[i], ret);
    return r;
}

static bool is_before(const struct audit_line *line, int64_t wall_ms)
{
    return bytes_compare(line->time, bytes_str(audit_time_of(wall_ms).s)) < 0;
}

int audit_files_read_last(struct buf *ret, const char *dir)
{
    struct audit_line line;
    struct segments segs;
    int r = segments_init(&segs, dir);

    if (r == 0 && (r = read_newest_line(&segs, &line)) == 0)
        buf_append(ret, line.text.data, line.text.len);
    segments_deinit(&segs);
    return r < 0 ? r : 0;
}

/* ---- adding ---- */

/* Truncates a partial line left by a crash. That line is delivered again. */
static int truncate_torn_line(struct segments *segs, struct segment *segment)
{
    for (uint64_t end = segment->bytes;; end -= segs->text.len) {
        int r = read_before(segs, segment, end, 4096);
        size_t good = complete_lines_len(buf_bytes(&segs->text));

        if (r)
            return r;
        if (!good && segs->text.len)
            continue;
        end -= segs->text.len - good;
        if (end < segment->bytes && truncate(segment_path(segs, segment), (off_t)end))
            return -errno;
        segment->bytes = end;
        return 0;
    }
}

/* Advances *lines past the lines that are already stored. Sets *ret_out_of_sequence if the next line's number does
 * not continue the log. */
static int skip_stored_lines(struct segments *segs, struct bytes *lines,
                             uint64_t *ret_out_of_sequence)
{
    struct bytes rest = *lines, line;
    struct audit_line last, first;
    int r = read_newest_line(segs, &last);

    while (r == 0 && audit_line_next(&rest, &line)) {
        if (bytes_equal(line, last.text))
            *lines = rest;
    }
    rest = *lines;
    if (audit_line_next(&rest, &line) && audit_line_read(&first, line) &&
        first.number != (r == 0 ? last.number + 1 : 1))
        *ret_out_of_sequence = first.number;
    return r < 0 ? r : 0;
}

static bool is_segment_full(struct segments *segs, const struct segment *segment,
                            const struct effect_audit *e, int64_t wall_ms)
{
    struct audit_line first;
    struct bytes line;

    if (e->size_bytes && segment->bytes >= e->size_bytes / AUDIT_FILES_SEGMENTS)
        return true;
    if (!e->age_ms || read_at(segs, segment, 0, AUDIT_LINE_MAX) != 0)
        return false;
    struct bytes rest = buf_bytes(&segs->text);

    return audit_line_next(&rest, &line) && audit_line_read(&first, line) &&
           is_before(&first, wall_ms - (int64_t)(e->age_ms / AUDIT_FILES_SEGMENTS));
}

/* Appends as many lines as fit into one segment, and advances *lines. */
static int append_to_segment(struct segments *segs, struct bytes *lines,
                             const struct effect_audit *e, int64_t wall_ms)
{
    struct segment *segment = segs->count ? &segs->items[segs->count - 1] : NULL;
    struct bytes all = *lines, line;
    struct audit_line first;

    if (!audit_line_next(lines, &line) || !audit_line_read(&first, line))
        return -EBADMSG;
    if (!segment || (first.number > segment->first && is_segment_full(segs, segment, e, wall_ms)))
        segment = add_segment(segs, (struct segment){.first = first.number});
    while (lines->len && (!e->size_bytes || segment->bytes + all.len - lines->len <
                                                e->size_bytes / AUDIT_FILES_SEGMENTS))
        (void)audit_line_next(lines, &line);
    all.len -= lines->len;
    segment->bytes += all.len;
    return file_append(segment_path(segs, segment), all, 0600);
}

static int add_lines(struct segments *segs, const struct effect_audit *e, int64_t wall_ms,
                     uint64_t *ret_out_of_sequence)
{
    struct bytes lines = e->lines;
    int r = segs->count ? truncate_torn_line(segs, &segs->items[segs->count - 1])
                        : file_make_directory(segs->dir, 0700);

    if (r == 0 && !segs->count)
        r = file_sync_directory_of(segs->dir);
    if (r == 0)
        r = skip_stored_lines(segs, &lines, ret_out_of_sequence);
    while (r == 0 && lines.len)
        r = append_to_segment(segs, &lines, e, wall_ms);
    buf_reset(&segs->path);
    buf_printf(&segs->path, "%s/" AUDIT_FILES_HEAD, segs->dir);
    return r ? r : file_write(buf_cstr(&segs->path), e->head, 0600);
}

/* ---- rotation ---- */

static int remove_before(struct segments *segs, uint64_t number)
{
    while (segs->count > 1 && segs->items[1].first <= number) {
        if (unlink(segment_path(segs, &segs->items[0])) && errno != ENOENT)
            return -errno;
        memmove(segs->items, segs->items + 1, --segs->count * sizeof(*segs->items));
    }
    return 0;
}

static uint64_t first_to_keep(struct segments *segs, const struct effect_audit *e, int64_t wall_ms)
{
    uint64_t bytes = 0, first = 0;
    struct audit_line last;

    for (size_t i = 0; i < segs->count; i++)
        bytes += segs->items[i].bytes;
    for (size_t i = 0; i < segs->count; bytes -= segs->items[i++].bytes) {
        bool newest = i + 1 == segs->count;

        if (!newest && e->size_bytes && bytes > e->size_bytes)
            first = segs->items[i + 1].first;
        else if (e->age_ms && read_last_line(segs, &segs->items[i], &last) == 0 &&
                 is_before(&last, wall_ms - (int64_t)e->age_ms))
            first = newest ? last.number + 1 : segs->items[i + 1].first;
        else
            break;
    }
    return first;
}

int audit_files_add(const char *dir, const struct effect_audit *e, int64_t wall_ms,
                    struct audit_files_added *ret)
{
    struct segments segs;
    uint64_t out_of_sequence = 0;
    int r = segments_init(&segs, dir);

    if (r == 0 && e->lines.len)
        r = add_lines(&segs, e, wall_ms, &out_of_sequence);
    if (r == 0)
        r = remove_before(&segs, e->retain_from);
    *ret = r == 0 ? (struct audit_files_added){first_to_keep(&segs, e, wall_ms), out_of_sequence}
                  : (struct audit_files_added){0};
    segments_deinit(&segs);
    return r;
}

/* ---- reading ---- */

struct reader {
    struct segments segments;
    const struct get_audit *query;
    struct audit_filter filter;
    size_t at; /* index of the current segment; segments.count when done */
    uint64_t offset;
    struct buf *lines;
    uint32_t matched;
};

static bool is_segment_too_old(struct reader *r)
{
    struct audit_line last;

    return r->query->since_ms &&
           read_last_line(&r->segments, &r->segments.items[r->at], &last) == 0 &&
           is_before(&last, r->query->since_ms);
}

static void append_if_matching(struct reader *r, struct bytes line)
{
    if (!audit_filter_matches(&r->filter, line))
        return;
    buf_append(r->lines, line.data, line.len);
    r->matched++;
}

static int read_forward(struct reader *r)
{
    const struct segment *segment = &r->segments.items[r->at];
    bool skips = r->offset == 0 && is_segment_too_old(r);
    int problem = skips ? 0 : read_at(&r->segments, segment, r->offset, AUDIT_FILES_PAGE);
    struct bytes rest = bytes_of(r->segments.text.data, skips ? 0 : r->segments.text.len), line;
    bool at_eof = rest.len < AUDIT_FILES_PAGE;

    /* The log's last line may be incomplete, because of a write in progress or a crash. Skip it until it is
     * complete. */
    if (at_eof ? r->at + 1 == r->segments.count : complete_lines_len(rest) > 0)
        rest.len = complete_lines_len(rest);
    r->offset = at_eof ? 0 : r->offset + rest.len;
    r->at += at_eof;
    while (audit_line_next(&rest, &line))
        append_if_matching(r, line);
    return problem;
}

static int read_backward(struct reader *r)
{
    int problem = read_before(&r->segments, &r->segments.items[r->at], r->offset, AUDIT_FILES_PAGE);
    struct bytes rest = buf_bytes(&r->segments.text), line;

    if (r->offset > rest.len && rest.len && complete_lines_len(bytes_of(rest.data, rest.len - 1)))
        (void)audit_line_next(&rest, &line); /* this line starts before the chunk */
    if (!rest.len)
        r->offset = 0;
    while (r->matched < r->query->tail_lines && pop_last_line(&rest, &line)) {
        append_if_matching(r, line);
        r->offset -= line.len;
    }
    if (r->offset > 0)
        return problem;
    r->at = r->at > 0 ? r->at - 1 : r->segments.count;
    if (r->at < r->segments.count && is_segment_too_old(r))
        r->at = r->segments.count;
    r->offset = r->at < r->segments.count ? r->segments.items[r->at].bytes : 0;
    return problem;
}

/* Positions the reader where the query starts or resumes. Returns false if a forward query's segment has been
 * removed. */
static bool seek_to_cursor(struct reader *r)
{
    const struct get_audit *q = r->query;

    if (!q->file && q->tail_lines && r->segments.count) {
        r->at = r->segments.count - 1;
        r->offset = r->segments.items[r->at].bytes;
    }
    if (!q->file)
        return true;
    while (r->at < r->segments.count && r->segments.items[r->at].first != q->file)
        r->at++;
    if (r->at == r->segments.count)
        return q->tail_lines > 0; /* all older segments are gone too */
    r->offset =
        q->offset < r->segments.items[r->at].bytes ? q->offset : r->segments.items[r->at].bytes;
    return true;
}

int audit_files_read(struct audit_page *ret, struct buf *lines, const char *dir,
                     const struct get_audit *query)
{
    struct reader r = {.query = query, .lines = lines};
    int problem = segments_init(&r.segments, dir);

    buf_reset(lines);
    audit_filter_init(&r.filter, query);
    if (problem == 0 && !seek_to_cursor(&r))
        problem = AUDIT_FILES_ROTATED;
    for (size_t seen = 0;
         problem == 0 && r.at < r.segments.count && seen < AUDIT_FILES_SCAN &&
         lines->len < AUDIT_FILES_PAGE / 2 && (!query->tail_lines || r.matched < query->tail_lines);
         seen += AUDIT_FILES_PAGE)
        problem = query->tail_lines ? read_backward(&r) : read_forward(&r);
    *ret = (struct audit_page){.lines = buf_bytes(lines)};
    if (r.at < r.segments.count) {
        ret->file = r.segments.items[r.at].first;
        ret->offset = r.offset;
    }
    audit_filter_deinit(&r.filter);
    segments_deinit(&r.segments);
    return problem;
}
