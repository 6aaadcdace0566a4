#include "spec/rule_subject.h"

#include "base/subject.h"

#include <string.h>

bool rule_subject_ok(struct bytes text)
{
    uint8_t plain[256];
    size_t n = 0;

    for (size_t i = 0; i < text.len && n < sizeof(plain); i++) {
        if (text.data[i] == '{') {
            while (i < text.len && text.data[i] != '}')
                i++;
            plain[n++] = 'x';
        } else {
            if (text.data[i] == '*' || text.data[i] == '>')
                return false;
            plain[n++] = text.data[i];
        }
    }
    return n < sizeof(plain) && subject_ok(bytes_of(plain, n));
}

static struct bytes next_word(struct bytes *rest)
{
    const uint8_t *dot = rest->len ? memchr(rest->data, '.', rest->len) : NULL;
    struct bytes ret = bytes_of(rest->data, dot ? (size_t)(dot - rest->data) : rest->len);

    *rest = bytes_of(rest->data + ret.len + (dot != NULL), rest->len - ret.len - (dot != NULL));
    return ret;
}

bool rule_subject_meets(struct bytes from, struct bytes to)
{
    while (from.len && to.len) {
        struct bytes a = next_word(&from), b = next_word(&to);

        if (bytes_equal_str(a, ">"))
            return true;
        if (!bytes_equal_str(a, "*") && !bytes_equal(a, b))
            return false;
    }
    return !from.len && !to.len;
}
