#include "cmd/kith/log_merge.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define STAMP_LEN (sizeof("2006-01-02T15:04:05.000Z") - 1)

struct merged_line {
    char stamp[STAMP_LEN]; /* of fixed width, so it sorts as text */
    size_t at, len;
};

void log_merge_take(struct log_merge *m, struct buf *lines, size_t label_len)
{
    for (size_t at = 0; at < lines->len;) {
        const uint8_t *begin = lines->data + at, *end = memchr(begin, '\n', lines->len - at);
        struct merged_line line = {.at = m->text.len,
                                   .len = end ? (size_t)(end - begin) : lines->len - at};

        if (line.len >= label_len + STAMP_LEN)
            memcpy(line.stamp, begin + label_len, STAMP_LEN);
        if (m->count == m->capacity)
            m->lines = mem_grow(m->lines, m->capacity = 2 * m->capacity + 64, sizeof(*m->lines));
        m->lines[m->count++] = line;
        buf_append(&m->text, begin, line.len);
        buf_byte(&m->text, '\n');
        at += line.len + 1;
    }
    buf_reset(lines);
}

static int compare_lines(const void *a, const void *b)
{
    const struct merged_line *x = a, *y = b;
    int order = memcmp(x->stamp, y->stamp, STAMP_LEN);

    return order ? order : (x->at > y->at) - (x->at < y->at);
}

void log_merge_finish(struct log_merge *m, struct buf *out)
{
    if (m->count)
        qsort(m->lines, m->count, sizeof(*m->lines), compare_lines);
    for (size_t i = 0; i < m->count; i++)
        buf_append(out, m->text.data + m->lines[i].at, m->lines[i].len + 1);
    buf_deinit(&m->text);
    mem_free(m->lines);
}
