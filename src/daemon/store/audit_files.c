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
#define ENDING ".jsonl"

struct part {
    uint64_t first; /* number of the first line, from the file name */
    uint64_t bytes;
};

struct parts {
    const char *folder;
    struct part *items; /* the oldest first */
    size_t count;
    struct buf path, text; /* scratch */
};

/* ---- listing and reading segments ---- */

static const char *path_of(struct parts *p, const struct part *part)
{
    buf_reset(&p->path);
    buf_printf(&p->path, "%s/%0*llu" ENDING, p->folder, DIGITS, (unsigned long long)part->first);
    return buf_cstr(&p->path);
}

static struct part *add_part(struct parts *p, struct part part)
{
    p->items = mem_grow(p->items, p->count + 1, sizeof(*p->items));
    p->items[p->count] = part;
    return &p->items[p->count++];
}

static int by_first(const void *a, const void *b)
{
    const struct part *x = a, *y = b;

    return (x->first > y->first) - (x->first < y->first);
}

/* Lists the segments in `dir`. Returns 0 or -errno. Call segments_deinit() in either case. */
static int parts_init(struct parts *ret, const char *folder)
{
    DIR *dir = opendir(folder);
    struct stat st;
    uint64_t first;

    *ret = (struct parts){.folder = folder};
    if (!dir)
        return errno == ENOENT ? 0 : -errno;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (strlen(e->d_name) > DIGITS && strcmp(e->d_name + DIGITS, ENDING) == 0 &&
            audit_line_read_number(&first, bytes_of(e->d_name, DIGITS)) && first &&
            fstatat(dirfd(dir), e->d_name, &st, 0) == 0)
            (void)add_part(ret, (struct part){first, (uint64_t)st.st_size});
    }
    closedir(dir);
    if (ret->count > 1)
        qsort(ret->items, ret->count, sizeof(*ret->items), by_first);
    return 0;
}

static void parts_deinit(struct parts *p)
{
    mem_free(p->items);
    buf_deinit(&p->path);
    buf_deinit(&p->text);
}

/* Reads `len` bytes into p->text, or fewer at the end of the file. Returns 0 or -errno. */
static int read_at(struct parts *p, const struct part *part, uint64_t offset, size_t len)
{
    int fd = open(path_of(p, part), O_RDONLY | O_CLOEXEC), r = fd < 0 ? -errno : 0;
    ssize_t got = 1;

    buf_reset(&p->text);
    buf_reserve(&p->text, len + 1);
    while (r == 0 && got != 0 && p->text.len < len) {
        got =
            pread(fd, p->text.data + p->text.len, len - p->text.len, (off_t)(offset + p->text.len));
        r = got < 0 && errno != EINTR ? -errno : 0;
        p->text.len += got > 0 ? (size_t)got : 0;
    }
    if (fd >= 0)
        close(fd);
    return r;
}

/* Reads up to `max_len` bytes that precede the offset `end`. */
static int read_before(struct parts *p, const struct part *part, uint64_t end, size_t most)
{
    size_t len = end < most ? (size_t)end : most;

    return read_at(p, part, end - len, len);
}

/* Returns the length of `text` up to and including its last newline. */
static size_t whole(struct bytes text)
{
    while (text.len && text.data[text.len - 1] != '\n')
        text.len--;
    return text.len;
}

/* Moves the last line of *rest into *ret. Returns false if *rest is empty. */
static bool take_last(struct bytes *rest, struct bytes *ret)
{
    if (!rest->len)
        return false;
    size_t before = whole(bytes_of(rest->data, rest->len - 1));

    *ret = bytes_of(rest->data + before, rest->len - before);
    rest->len = before;
    return true;
}

/* Parses a segment's last complete line; *ret points into p->text. Returns 0, -errno, or 1 if there is no such line
 * or it is not an audit line. */
static int last_of(struct parts *p, const struct part *part, struct audit_line *ret)
{
    int r = read_before(p, part, part->bytes, 2 * (size_t)AUDIT_LINE_MAX);
    struct bytes rest = bytes_of(p->text.data, whole(buf_bytes(&p->text))), line;

    return r ? r : !(take_last(&rest, &line) && audit_line_read(ret, line));
}

static int last_of_all(struct parts *p, struct audit_line *ret)
{
    int r = 1;

    for (size_t i = p->count; r > 0 && i-- > 0;)
        r = last_of(p, &p->items[i], ret);
    return r;
}

static bool is_before(const struct audit_line *line, int64_t wall_ms)
{
    return bytes_compare(line->time, bytes_str(audit_time_of(wall_ms).s)) < 0;
}

int audit_files_last(struct buf *ret, const char *folder)
{
    struct audit_line line;
    struct parts p;
    int r = parts_init(&p, folder);

    if (r == 0 && (r = last_of_all(&p, &line)) == 0)
        buf_append(ret, line.text.data, line.text.len);
    parts_deinit(&p);
    return r < 0 ? r : 0;
}

/* ---- adding ---- */

/* Truncates a partial line left by a crash. That line is delivered again. */
static int cut_torn_line(struct parts *p, struct part *part)
{
    for (uint64_t end = part->bytes;; end -= p->text.len) {
        int r = read_before(p, part, end, 4096);
        size_t good = whole(buf_bytes(&p->text));

        if (r)
            return r;
        if (!good && p->text.len)
            continue;
        end -= p->text.len - good;
        if (end < part->bytes && truncate(path_of(p, part), (off_t)end))
            return -errno;
        part->bytes = end;
        return 0;
    }
}

/* Advances *lines past the lines that are already stored. Sets *ret_out_of_sequence if the next line's number does
 * not continue the log. */
static int skip_known(struct parts *p, struct bytes *lines, uint64_t *ret_astray)
{
    struct bytes rest = *lines, line;
    struct audit_line last, first;
    int r = last_of_all(p, &last);

    while (r == 0 && audit_line_next(&rest, &line)) {
        if (bytes_equal(line, last.text))
            *lines = rest;
    }
    rest = *lines;
    if (audit_line_next(&rest, &line) && audit_line_read(&first, line) &&
        first.number != (r == 0 ? last.number + 1 : 1))
        *ret_astray = first.number;
    return r < 0 ? r : 0;
}

static bool is_complete(struct parts *p, const struct part *part, const struct effect_audit *e,
                        int64_t wall_ms)
{
    struct audit_line first;
    struct bytes line;

    if (e->size_bytes && part->bytes >= e->size_bytes / AUDIT_FILES_PARTS)
        return true;
    if (!e->age_ms || read_at(p, part, 0, AUDIT_LINE_MAX) != 0)
        return false;
    struct bytes rest = buf_bytes(&p->text);

    return audit_line_next(&rest, &line) && audit_line_read(&first, line) &&
           is_before(&first, wall_ms - (int64_t)(e->age_ms / AUDIT_FILES_PARTS));
}

/* Appends as many lines as fit into one segment, and advances *lines. */
static int add_some(struct parts *p, struct bytes *lines, const struct effect_audit *e,
                    int64_t wall_ms)
{
    struct part *part = p->count ? &p->items[p->count - 1] : NULL;
    struct bytes all = *lines, line;
    struct audit_line first;

    if (!audit_line_next(lines, &line) || !audit_line_read(&first, line))
        return -EBADMSG;
    if (!part || (first.number > part->first && is_complete(p, part, e, wall_ms)))
        part = add_part(p, (struct part){.first = first.number});
    while (lines->len && (!e->size_bytes ||
                          part->bytes + all.len - lines->len < e->size_bytes / AUDIT_FILES_PARTS))
        (void)audit_line_next(lines, &line);
    all.len -= lines->len;
    part->bytes += all.len;
    return file_append(path_of(p, part), all, 0600);
}

static int add_lines(struct parts *p, const struct effect_audit *e, int64_t wall_ms,
                     uint64_t *ret_astray)
{
    struct bytes lines = e->lines;
    int r =
        p->count ? cut_torn_line(p, &p->items[p->count - 1]) : file_make_directory(p->folder, 0700);

    if (r == 0 && !p->count)
        r = file_sync_directory_of(p->folder);
    if (r == 0)
        r = skip_known(p, &lines, ret_astray);
    while (r == 0 && lines.len)
        r = add_some(p, &lines, e, wall_ms);
    buf_reset(&p->path);
    buf_printf(&p->path, "%s/" AUDIT_FILES_HEAD, p->folder);
    return r ? r : file_write(buf_cstr(&p->path), e->head, 0600);
}

/* ---- rotation ---- */

static int remove_before(struct parts *p, uint64_t number)
{
    while (p->count > 1 && p->items[1].first <= number) {
        if (unlink(path_of(p, &p->items[0])) && errno != ENOENT)
            return -errno;
        memmove(p->items, p->items + 1, --p->count * sizeof(*p->items));
    }
    return 0;
}

static uint64_t first_to_keep(struct parts *p, const struct effect_audit *e, int64_t wall_ms)
{
    uint64_t bytes = 0, first = 0;
    struct audit_line last;

    for (size_t i = 0; i < p->count; i++)
        bytes += p->items[i].bytes;
    for (size_t i = 0; i < p->count; bytes -= p->items[i++].bytes) {
        bool newest = i + 1 == p->count;

        if (!newest && e->size_bytes && bytes > e->size_bytes)
            first = p->items[i + 1].first;
        else if (e->age_ms && last_of(p, &p->items[i], &last) == 0 &&
                 is_before(&last, wall_ms - (int64_t)e->age_ms))
            first = newest ? last.number + 1 : p->items[i + 1].first;
        else
            break;
    }
    return first;
}

int audit_files_add(const char *folder, const struct effect_audit *e, int64_t wall_ms,
                    struct audit_files_added *ret)
{
    struct parts p;
    uint64_t astray = 0;
    int r = parts_init(&p, folder);

    if (r == 0 && e->lines.len)
        r = add_lines(&p, e, wall_ms, &astray);
    if (r == 0)
        r = remove_before(&p, e->kept_from);
    *ret = r == 0 ? (struct audit_files_added){first_to_keep(&p, e, wall_ms), astray}
                  : (struct audit_files_added){0};
    parts_deinit(&p);
    return r;
}

/* ---- reading ---- */

struct reader {
    struct parts parts;
    const struct get_audit *question;
    struct audit_filter filter;
    size_t at; /* index of the current segment; segments.count when done */
    uint64_t offset;
    struct buf *lines;
    uint32_t taken;
};

static bool is_too_early(struct reader *r)
{
    struct audit_line last;

    return r->question->since_ms && last_of(&r->parts, &r->parts.items[r->at], &last) == 0 &&
           is_before(&last, r->question->since_ms);
}

static void offer(struct reader *r, struct bytes line)
{
    if (!audit_filter_takes(&r->filter, line))
        return;
    buf_append(r->lines, line.data, line.len);
    r->taken++;
}

static int read_on(struct reader *r)
{
    const struct part *part = &r->parts.items[r->at];
    bool skips = r->offset == 0 && is_too_early(r);
    int problem = skips ? 0 : read_at(&r->parts, part, r->offset, AUDIT_FILES_PAGE);
    struct bytes rest = bytes_of(r->parts.text.data, skips ? 0 : r->parts.text.len), line;
    bool ends = rest.len < AUDIT_FILES_PAGE;

    /* The log's last line may be incomplete, because of a write in progress or a crash. Skip it until it is
     * complete. */
    if (ends ? r->at + 1 == r->parts.count : whole(rest) > 0)
        rest.len = whole(rest);
    r->offset = ends ? 0 : r->offset + rest.len;
    r->at += ends;
    while (audit_line_next(&rest, &line))
        offer(r, line);
    return problem;
}

static int read_back(struct reader *r)
{
    int problem = read_before(&r->parts, &r->parts.items[r->at], r->offset, AUDIT_FILES_PAGE);
    struct bytes rest = buf_bytes(&r->parts.text), line;

    if (r->offset > rest.len && rest.len && whole(bytes_of(rest.data, rest.len - 1)))
        (void)audit_line_next(&rest, &line); /* this line starts before the chunk */
    if (!rest.len)
        r->offset = 0;
    while (r->taken < r->question->newest && take_last(&rest, &line)) {
        offer(r, line);
        r->offset -= line.len;
    }
    if (r->offset > 0)
        return problem;
    r->at = r->at > 0 ? r->at - 1 : r->parts.count;
    if (r->at < r->parts.count && is_too_early(r))
        r->at = r->parts.count;
    r->offset = r->at < r->parts.count ? r->parts.items[r->at].bytes : 0;
    return problem;
}

/* Positions the reader where the query starts or resumes. Returns false if a forward query's segment has been
 * removed. */
static bool find_place(struct reader *r)
{
    const struct get_audit *q = r->question;

    if (!q->file && q->newest && r->parts.count) {
        r->at = r->parts.count - 1;
        r->offset = r->parts.items[r->at].bytes;
    }
    if (!q->file)
        return true;
    while (r->at < r->parts.count && r->parts.items[r->at].first != q->file)
        r->at++;
    if (r->at == r->parts.count)
        return q->newest > 0; /* all older segments are gone too */
    r->offset = q->offset < r->parts.items[r->at].bytes ? q->offset : r->parts.items[r->at].bytes;
    return true;
}

int audit_files_read(struct audit_page *ret, struct buf *lines, const char *folder,
                     const struct get_audit *question)
{
    struct reader r = {.question = question, .lines = lines};
    int problem = parts_init(&r.parts, folder);

    buf_reset(lines);
    audit_filter_init(&r.filter, question);
    if (problem == 0 && !find_place(&r))
        problem = AUDIT_FILES_ROTATED;
    for (size_t seen = 0;
         problem == 0 && r.at < r.parts.count && seen < AUDIT_FILES_SCAN &&
         lines->len < AUDIT_FILES_PAGE / 2 && (!question->newest || r.taken < question->newest);
         seen += AUDIT_FILES_PAGE)
        problem = question->newest ? read_back(&r) : read_on(&r);
    *ret = (struct audit_page){.lines = buf_bytes(lines)};
    if (r.at < r.parts.count) {
        ret->file = r.parts.items[r.at].first;
        ret->offset = r.offset;
    }
    audit_filter_deinit(&r.filter);
    parts_deinit(&r.parts);
    return problem;
}
