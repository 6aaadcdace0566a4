#include "lib/base/ascii.h"

#include <string.h>

bool ascii_take_number(struct bytes *text, uint64_t max, uint64_t *ret)
{
    uint64_t value = 0;
    size_t len = 0;

    for (; len < text->len && ascii_is_digit(text->data[len]); len++) {
        uint64_t digit = (uint64_t)(text->data[len] - '0');

        if (digit > max || value > (max - digit) / 10)
            return false;
        value = value * 10 + digit;
    }
    if (len == 0)
        return false;
    *text = bytes_of(text->data + len, text->len - len);
    *ret = value;
    return true;
}

bool ascii_read_number(struct bytes text, uint64_t max, uint64_t *ret)
{
    uint64_t value;

    if (!ascii_take_number(&text, max, &value) || text.len > 0)
        return false;
    *ret = value;
    return true;
}

bool ascii_read_hex(struct bytes text, uint8_t *ret, size_t size)
{
    if (text.len != 2 * size)
        return false;
    for (size_t i = 0; i < size; i++) {
        int high = ascii_hex_value(text.data[2 * i]), low = ascii_hex_value(text.data[2 * i + 1]);

        if (high < 0 || low < 0)
            return false;
        ret[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

void ascii_print_hex(struct buf *out, struct bytes data)
{
    static const uint8_t digits[] = "0123456789abcdef";

    buf_reserve(out, 2 * data.len);
    for (size_t i = 0; i < data.len; i++) {
        out->data[out->len++] = digits[data.data[i] >> 4];
        out->data[out->len++] = digits[data.data[i] & 15];
    }
}

static bool is_in_set(uint8_t c, const char *characters)
{
    return c != '\0' && strchr(characters, c) != NULL;
}

struct bytes ascii_trim(struct bytes text, const char *chars)
{
    while (text.len && is_in_set(text.data[0], chars))
        text = bytes_of(text.data + 1, text.len - 1);
    while (text.len && is_in_set(text.data[text.len - 1], chars))
        text.len--;
    return text;
}
