#include "lib/base/controls.h"

static bool is_control(uint32_t c)
{
    return c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x061c || c == 0x200e || c == 0x200f ||
           (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

size_t controls_length_at(struct bytes text, size_t at, uint32_t *ret)
{
    const uint8_t *p = text.data + at;
    size_t len = p[0] < 0x80 ? 1 : p[0] == 0xc2 || p[0] == 0xd8 ? 2 : p[0] == 0xe2 ? 3 : 0;

    if (!len || len > text.len - at)
        return 0;
    *ret = len == 1 ? p[0] : p[0] & 0x1fu;
    for (size_t i = 1; i < len; i++) {
        if ((p[i] & 0xc0) != 0x80)
            return 0;
        *ret = *ret << 6 | (p[i] & 0x3fu);
    }
    return is_control(*ret) ? len : 0;
}

void controls_escape_json(struct buf *out, struct bytes json)
{
    for (size_t at = 0; at < json.len;) {
        uint32_t c = 0;
        size_t len = controls_length_at(json, at, &c);

        if (len && c != '\n' && c != '\t') {
            buf_printf(out, "\\u%04X", c); /* in capitals, as jansson does */
            at += len;
        } else {
            buf_byte(out, json.data[at++]);
        }
    }
}
