#include "core/pki/armor.h"

#include "lib/base/base64.h"

#include <assert.h>
#include <string.h>

#define LINE_BYTES 48 /* 64 characters */

static void format_marker(struct buf *out, const char *which, const char *label)
{
    buf_reset(out);
    buf_printf(out, "-----%s %s-----", which, label);
}

void armor_write(struct buf *out, const char *label, struct bytes content)
{
    assert(content.len <= ARMOR_MAX_BYTES);
    buf_printf(out, "-----BEGIN %s-----\n", label);
    for (size_t at = 0; at < content.len; at += LINE_BYTES) {
        size_t n = content.len - at < LINE_BYTES ? content.len - at : LINE_BYTES;

        base64_print(out, bytes_of(content.data + at, n), BASE64_STANDARD);
        buf_byte(out, '\n');
    }
    buf_printf(out, "-----END %s-----\n", label);
}

/* The first offset of `needle` at or after `from`, or text.len if there is none. */
static size_t find_bytes(struct bytes text, size_t from, struct bytes needle)
{
    for (size_t at = from; at + needle.len <= text.len; at++)
        if (memcmp(text.data + at, needle.data, needle.len) == 0)
            return at;
    return text.len;
}

/* Finds the text between the BEGIN and END lines. */
static int find_body(struct bytes *ret, const char *label, struct bytes text)
{
    struct buf line = {0};
    int problem = 0;

    format_marker(&line, "BEGIN", label);
    size_t begin = find_bytes(text, 0, buf_bytes(&line)) + line.len;

    format_marker(&line, "END", label);
    size_t end = begin > text.len ? text.len : find_bytes(text, begin, buf_bytes(&line));

    buf_deinit(&line);
    if (begin > text.len)
        problem = ARMOR_MISSING;
    else if (end == text.len)
        problem = ARMOR_TRUNCATED;
    else
        *ret = bytes_of(text.data + begin, end - begin);
    return problem;
}

int armor_read(struct buf *ret, const char *label, struct bytes text)
{
    struct bytes inner;
    size_t before = ret->len;
    int problem = find_body(&inner, label, text);

    if (problem)
        return problem;
    if (inner.len > ARMOR_MAX_BYTES * 2) /* allows for base64's 4/3 expansion, and newlines */
        return ARMOR_LONG;
    if (!base64_read(ret, inner, BASE64_SKIP_SPACE))
        return ARMOR_BAD;
    if (ret->len - before > ARMOR_MAX_BYTES) {
        ret->len = before;
        return ARMOR_LONG;
    }
    return 0;
}
