#include "daemon/supervise/log_times.h"

#include "runtime/outlog.h"

#include <string.h>
#include <time.h>

#define STAMP_ROOM 64

static bool begins_line(const char *dir, uint64_t offset)
{
    struct outlog_from from = {.offset = offset - 1, .exact = true};
    struct buf text = {0};
    uint64_t at, next;
    bool continues = offset > 0 && outlog_read(dir, &from, &text, &at, &next) == 0 &&
                     at == from.offset && text.len > 0 && text.data[0] != '\n';

    buf_deinit(&text);
    return !continues;
}

static void print_stamp(struct buf *out, int64_t wall_ms)
{
    time_t seconds = wall_ms / 1000;
    char text[STAMP_ROOM / 2] = "";
    struct tm utc;

    if (gmtime_r(&seconds, &utc) != NULL)
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &utc);
    buf_printf(out, "%s.%03dZ ", text, (int)(wall_ms % 1000));
}

size_t log_times_add(struct buf *out, const char *dir, uint64_t offset, struct bytes text)
{
    struct buf moments = {0};
    struct outlog_moment moment;
    size_t taken = 0, passed = 0, limit = out->len + OUTLOG_READ_MAX;
    int64_t wall_ms = 0;

    if (!text.len)
        return 0;
    outlog_moments(dir, offset, offset + text.len, &moments);
    for (bool stamp = begins_line(dir, offset); taken < text.len && out->len + STAMP_ROOM < limit;
         stamp = true) {
        const uint8_t *line = text.data + taken, *end = memchr(line, '\n', text.len - taken);
        size_t len = end ? (size_t)(end - line) + 1 : text.len - taken;

        for (; passed < moments.len; passed += sizeof(moment)) {
            memcpy(&moment, moments.data + passed, sizeof(moment));
            if (moment.offset > offset + taken)
                break;
            wall_ms = moment.wall_ms;
        }
        if (stamp)
            print_stamp(out, wall_ms);
        len = len < limit - out->len ? len : limit - out->len;
        buf_append(out, line, len);
        taken += len;
    }
    buf_deinit(&moments);
    return taken;
}
