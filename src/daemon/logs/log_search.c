#include "daemon/logs/log_search.h"

#include "formats/view/rfc3339.h"
#include "lib/os/clock.h"
#include "lib/regex/regex.h"
#include "workload/runtime/outlog_reader.h"

#include <string.h>

/* The amount that is read at a time when searching backwards. */
#define WINDOW_BYTES (UINT64_C(2) * LOG_RECORD_TEXT_MAX)
#define RECORDS_MAX  LOG_PAGE_RECORDS_MAX_ITEMS
#define STAMP_BYTES  sizeof(struct rfc3339)
#define ESCAPE       0x1b

struct search {
    const struct effect_read_log *request;
    const struct log_query *query;
    const struct regex *pattern;
    struct outlog_reader reader;
    struct event_log_read *response;
    struct arena *mem;
    uint64_t low, high; /* the offsets of the requested period */
    kith_time deadline_us;
    struct buf records; /* struct log_record; in reverse when searching backwards */
    size_t lines, bytes, page_bytes;
};

static uint64_t start_offset(const struct search *s)
{
    const struct effect_read_log *e = s->request;

    if (e->offset || s->query->exact_offset)
        return e->offset;
    return e->since_ms ? s->low : outlog_reader_tail(&s->reader, e->tail_bytes);
}

static bool next_record(struct search *s, struct log_record *ret)
{
    int rc = s->response->why.len ? 0 : outlog_reader_next(&s->reader, ret);

    if (rc < 0)
        s->response->why =
            bytes_str(arena_printf(s->mem, "its host cannot read the output: %s", strerror(-rc)));
    return rc > 0;
}

/* ---- responses as raw bytes ---- */

static bool begins_line(struct search *s, uint64_t offset)
{
    struct log_record before;

    if (offset == 0)
        return true;
    outlog_reader_seek(&s->reader, offset - 1, offset);
    return !next_record(s, &before) || before.gap || before.text.data[0] == '\n';
}

/* Prefixes each line with its timestamp. Stops before a gap, as a plain read does. */
static void read_stamped(struct search *s, uint64_t from, struct buf *out)
{
    bool begins = begins_line(s, from);
    struct log_record r;

    outlog_reader_seek(&s->reader, from, UINT64_MAX);
    s->response->offset = s->response->next = s->reader.next;
    while (next_record(s, &r) && out->len + STAMP_BYTES + r.text.len <= OUTLOG_READ_MAX &&
           !(r.gap && out->len)) {
        s->response->next = s->reader.next;
        if (r.gap)
            s->response->offset = s->reader.next;
        else if (begins)
            buf_printf(out, "%s ", rfc3339_text(r.time_ms).s);
        buf_append(out, r.text.data, r.text.len);
        begins = r.gap || r.text.data[r.text.len - 1] == '\n';
    }
    s->response->timestamps = out->len > 0;
}

static void read_bytes(struct search *s)
{
    struct buf out = {0};

    if (s->request->timestamps) {
        read_stamped(s, start_offset(s), &out);
    } else {
        s->response->offset = outlog_reader_read(&s->reader, start_offset(s), &out);
        s->response->next = s->response->offset + out.len;
    }
    s->response->data = arena_bytes(s->mem, buf_bytes(&out));
    buf_deinit(&out);
}

/* ---- responses as records ---- */

static bool is_of_stream(enum log_stream wanted, enum log_stream stream)
{
    return wanted == LOG_STREAM_COMBINED || stream == LOG_STREAM_COMBINED || stream == wanted ||
           (stream == LOG_STREAM_KITH && wanted == LOG_STREAM_STDERR);
}

/* The length of the control sequence (ECMA-48, 5.4) that the text begins with, or 0. */
static size_t control_sequence_len(const uint8_t *text, size_t len)
{
    size_t at = 2;

    if (len < at || text[0] != ESCAPE || text[1] != '[')
        return 0;
    while (at < len && text[at] >= ' ' && text[at] < '@')
        at++;
    return at < len && text[at] >= '@' && text[at] <= '~' ? at + 1 : 0;
}

/* Like regex_find(), but also tries the line without its colour escape sequences. */
static int find_in_line(const struct regex *pattern, struct bytes line)
{
    int found = regex_find(pattern, line, LOG_SEARCH_LINE_STEPS);
    struct buf plain = {0};

    if (found != 0 || !line.len || !memchr(line.data, ESCAPE, line.len))
        return found;
    for (size_t at = 0, skip; at < line.len; at += skip ? skip : 1) {
        skip = control_sequence_len(line.data + at, line.len - at);
        if (!skip)
            buf_byte(&plain, line.data[at]);
    }
    found = regex_find(pattern, buf_bytes(&plain), LOG_SEARCH_LINE_STEPS);
    buf_deinit(&plain);
    return found;
}

static bool is_selected(struct search *s, const struct log_record *r)
{
    bool exact_time = r->stream != LOG_STREAM_COMBINED;

    if (r->gap)
        return true;
    if (!is_of_stream(s->query->stream, r->stream) ||
        (exact_time && r->time_ms < s->request->since_ms) ||
        (s->query->until_ms && r->time_ms > s->query->until_ms))
        return false;
    int found = s->pattern ? find_in_line(s->pattern, r->text) : 1;

    if (found < 0) {
        s->response->why =
            bytes_str("the expression takes too many steps on one line: simplify it");
        s->response->bad_query = true;
    }
    return found > 0;
}

static void keep_record(struct search *s, struct log_record r)
{
    r.text = arena_bytes(s->mem, r.text);
    buf_append(&s->records, &r, sizeof(r));
    s->bytes += r.text.len;
    s->lines += !r.gap;
}

static bool has_capacity(const struct search *s)
{
    return s->records.len < RECORDS_MAX * sizeof(struct log_record) && s->bytes < s->page_bytes &&
           (!s->query->tail_lines || s->lines < s->query->tail_lines);
}

static void search_forwards(struct search *s)
{
    struct log_record r;

    outlog_reader_seek(&s->reader, start_offset(s), s->high);
    s->response->offset = s->reader.next;
    while (!s->response->page.more && next_record(s, &r)) {
        if (is_selected(s, &r))
            keep_record(s, r);
        s->response->page.more = s->reader.next < s->reader.stop &&
                                 (!has_capacity(s) || clock_now_us() > s->deadline_us);
    }
    s->response->next = s->reader.next;
}

/* Copies one window of the records that end at or before `before`. */
static struct buf read_window(struct search *s, uint64_t before, struct arena *mem)
{
    struct buf window = {0};
    struct log_record r;
    bool mid_record;
    uint64_t start = outlog_reader_window_start(&s->reader, before, WINDOW_BYTES, &mid_record);

    outlog_reader_seek(&s->reader, start > s->low ? start : s->low, before);
    for (mid_record = mid_record && start > s->low; next_record(s, &r); mid_record = false) {
        r.text = arena_bytes(mem, r.text);
        if (!mid_record || r.gap)
            buf_append(&window, &r, sizeof(r));
    }
    if (s->reader.next < s->response->next && before == s->response->next)
        s->response->next = s->reader.next; /* the last line is withheld */
    return window;
}

static void search_backwards(struct search *s)
{
    uint64_t before =
        s->request->offset && s->request->offset < s->high ? s->request->offset : s->high;
    bool in_time = true;

    s->response->next = before;
    while (before > s->low && has_capacity(s) && in_time && !s->response->why.len) {
        struct arena mem = {0};
        struct buf window = read_window(s, before, &mem);
        const struct log_record *records = (const void *)window.data;

        before = s->reader.next < before ? s->reader.next : before;
        for (size_t i = window.len / sizeof(*records); i-- > 0 && has_capacity(s) && in_time;) {
            if (is_selected(s, &records[i]))
                keep_record(s, records[i]);
            before = records[i].offset;
            in_time = clock_now_us() <= s->deadline_us;
        }
        buf_deinit(&window);
        arena_deinit(&mem);
    }
    s->response->offset = before;
    s->response->page.more = before > s->low;
}

/* In the query, `complete_lines` withholds a last line that is still being written, and `tail_lines` requests the last
 * N lines. */
static void read_page(struct search *s)
{
    if (s->query->complete_lines)
        s->reader.now_ms = clock_wall_us() / KITH_MS;
    if (s->query->tail_lines)
        search_backwards(s);
    else
        search_forwards(s);
    const struct log_record *found = (const void *)s->records.data;
    size_t count = s->records.len / sizeof(*found);
    struct log_record *records = arena_array(s->mem, count, sizeof(*records));

    for (size_t i = 0; i < count; i++)
        records[i] = found[s->query->tail_lines ? count - 1 - i : i];
    s->response->has_page = true;
    s->response->page.end = s->high;
    s->response->page.records = records;
    s->response->page.records_n = (uint32_t)count;
    buf_deinit(&s->records);
}

void log_search(const char *dir, const struct effect_read_log *request, struct event_log_read *ret,
                struct arena *mem)
{
    const struct log_query *q = &request->query;
    struct search s = {.request = request, .query = q, .response = ret, .mem = mem};
    const char *why;

    if (q->grep.len && (s.pattern = regex_compile_for_lines(q->grep, mem, &why)) == NULL) {
        ret->why = bytes_str(arena_printf(mem, "grep: not a regular expression: %s", why));
        ret->bad_query = true;
        return;
    }
    if (!outlog_reader_open(&s.reader, dir)) {
        ret->why = bytes_str("this host has no output of that instance");
        return;
    }
    s.deadline_us = clock_now_us() + LOG_SEARCH_US;
    s.page_bytes =
        q->page_bytes && q->page_bytes < OUTLOG_READ_MAX ? q->page_bytes : OUTLOG_READ_MAX;
    s.low = request->since_ms ? outlog_reader_since(&s.reader, request->since_ms) : 0;
    s.high = q->until_ms ? outlog_reader_until(&s.reader, q->until_ms) : s.reader.end;
    if (request->has_query)
        read_page(&s);
    else
        read_bytes(&s);
    outlog_reader_close(&s.reader);
}
