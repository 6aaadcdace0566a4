#include "lib/base/subject.h"

#include <string.h>

static bool is_subject_char(uint8_t ch)
{
    return ch > ' ' && ch != 0x7f && ch != '"' && ch != '\\';
}

bool subject_is_valid(struct bytes subject)
{
    size_t from = 0; /* start of the current word */

    if (!subject.len || subject.data[0] == '$' || subject.data[0] == '_')
        return false;
    for (size_t k = 0; k <= subject.len; k++) {
        bool at_word_end = k == subject.len || subject.data[k] == '.';

        if (at_word_end && k == from)
            return false;
        if (!at_word_end && !is_subject_char(subject.data[k]))
            return false;
        if (!at_word_end && (subject.data[k] == '*' || subject.data[k] == '>') &&
            (k != from || (k + 1 < subject.len && subject.data[k + 1] != '.')))
            return false; /* a wildcard must be a whole word */
        if (!at_word_end && subject.data[k] == '>' && k + 1 < subject.len)
            return false;
        if (at_word_end)
            from = k + 1;
    }
    return true;
}

bool subject_from_pattern(struct buf *out, struct bytes pattern)
{
    bool ok = pattern.len && pattern.data[0] != '*' && pattern.data[0] != '#';

    buf_reset(out);
    for (size_t k = 0; k < pattern.len; k++) {
        uint8_t c = pattern.data[k];
        bool last = k + 1 == pattern.len;

        ok = ok && c != '@' && c != '>' && (c != '#' || last);
        buf_byte(out, c == '/' ? '.' : c == '#' ? '>' : c);
    }
    return ok && subject_is_valid(buf_bytes(out));
}

bool subject_is_stream(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        if (name.data[k] == '.' || name.data[k] == '*' || name.data[k] == '>' ||
            name.data[k] == '/')
            return false;
    }
    return subject_is_valid(name);
}

static struct bytes next_word(struct bytes *rest)
{
    const uint8_t *dot = rest->len ? memchr(rest->data, '.', rest->len) : NULL;
    struct bytes ret = bytes_of(rest->data, dot ? (size_t)(dot - rest->data) : rest->len);

    *rest = bytes_of(rest->data + ret.len + (dot != NULL), rest->len - ret.len - (dot != NULL));
    return ret;
}

bool subject_matches(struct bytes filter, struct bytes subject)
{
    while (filter.len && subject.len) {
        struct bytes a = next_word(&filter), b = next_word(&subject);

        if (bytes_equal_str(a, ">"))
            return true;
        if (!bytes_equal_str(a, "*") && !bytes_equal(a, b))
            return false;
    }
    return !filter.len && !subject.len;
}
