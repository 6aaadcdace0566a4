#include "formats/view/view_logs.h"

#include "core/wire/text.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"

#include <inttypes.h>
#include <unistd.h>

struct bytes view_log_line(const struct log_record *r)
{
    return bytes_of(r->text.data,
                    r->text.len - (r->text.len && r->text.data[r->text.len - 1] == '\n'));
}

void view_log_put(struct buf *out, int fd, struct bytes data)
{
    static int is_terminal[STDERR_FILENO + 1]; /* 0: not known yet */

    if (!is_terminal[fd])
        is_terminal[fd] = isatty(fd) ? 1 : -1;
    if (is_terminal[fd] > 0)
        term_escape_lines(out, data);
    else
        buf_append(out, data.data, data.len);
}

void view_log_describe_gap(struct buf *out, const struct log_record *gap)
{
    buf_printf(out, "%" PRIu64 " bytes of output are missing: %s", gap->gap_bytes,
               gap->gap == LOG_GAP_EXPIRED
                   ? "they exceeded the retention (`logs:` in the service file)"
                   : "the host could not write them, probably because its disk was full");
}

json_t *view_log_to_json(const struct log_record *r)
{
    struct arena mem = {0};
    struct buf gap = {0};
    struct bytes line = view_log_line(r);

    if (r->gap)
        view_log_describe_gap(&gap, r);
    struct bytes text = r->gap ? buf_bytes(&gap) : wire_text_sanitize(&mem, line, 3 * line.len);
    json_t *object = json_pack(
        "{s:s?, s:s, s:s%, s:I}", "time", r->time_ms ? rfc3339_text(r->time_ms).s : NULL, "stream",
        log_stream_name(r->stream), "text", text.len ? (const char *)text.data : "", text.len,
        "offset", (json_int_t)r->offset);

    if (r->gap) {
        json_object_set_new(object, "gap", json_string(log_gap_name(r->gap)));
        json_object_set_new(object, "bytes", json_integer((json_int_t)r->gap_bytes));
    } else if (line.len == r->text.len) {
        json_object_set_new(object, "partial", json_true());
    }
    buf_deinit(&gap);
    arena_deinit(&mem);
    return object;
}
