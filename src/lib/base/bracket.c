#include "lib/base/bracket.h"

size_t bracket_end(struct bytes text, size_t from)
{
    const uint8_t *s = text.data;

    if (from + 1 >= text.len || s[from] != '[' || s[from + 1] != '"')
        return from;
    size_t end = from + 2;

    while (end < text.len && s[end] != '"')
        end++;
    return end + 1 < text.len && s[end + 1] == ']' ? end + 2 : from;
}
