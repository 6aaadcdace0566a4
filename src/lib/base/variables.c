#include "lib/base/variables.h"

#include "lib/base/ascii.h"

#include <string.h>

/* Returns the offset of the first `c` at or after `from`, or text.len if there is none. */
static size_t find_char(struct bytes text, size_t from, char c)
{
    const uint8_t *at = from < text.len ? memchr(text.data + from, c, text.len - from) : NULL;

    return at ? (size_t)(at - text.data) : text.len;
}

bool variable_next(struct bytes text, size_t from, struct variable *ret)
{
    size_t start = find_char(text, from, '$');

    while (start + 1 < text.len && text.data[start + 1] != '{')
        start = find_char(text, start + 1, '$');
    if (start + 1 >= text.len)
        return false;

    size_t close = find_char(text, start, '}');
    struct bytes inside = bytes_of(text.data + start + 2, close - start - 2);
    size_t dot = find_char(inside, 0, '.');

    *ret = (struct variable){
        .start = start,
        .end = close < text.len ? close + 1 : close,
        .name = bytes_of(inside.data, dot),
        .closed = close < text.len,
    };
    if (dot < inside.len)
        ret->arg = bytes_of(inside.data + dot + 1, inside.len - dot - 1);
    return true;
}

#define SLOT_DIGITS 6 /* enough for any slot number */

bool variable_parse_slot(struct bytes arg, uint32_t *ret_slot, struct bytes *ret_port)
{
    size_t dot = find_char(arg, 0, '.');
    uint64_t slot;

    *ret_slot = 0;
    if (dot > SLOT_DIGITS || dot + 1 >= arg.len ||
        !ascii_read_number(bytes_of(arg.data, dot), UINT32_MAX, &slot))
        return false;
    *ret_slot = (uint32_t)slot;
    *ret_port = bytes_of(arg.data + dot + 1, arg.len - dot - 1);
    return true;
}
