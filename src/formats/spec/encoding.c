#include "formats/spec/encoding.h"

#include <string.h>

#define HIGH      0xd800u /* surrogates: RFC 2781 */
#define LOW       0xdc00u
#define PAYLOAD   0x3ffu
#define PLANE_ONE 0x10000u

static uint32_t code_unit_at(struct bytes text, size_t at)
{
    bool big_endian = text.data[0] == 0xfe;

    return (uint32_t)text.data[at + !big_endian] << 8 | text.data[at + big_endian];
}

void encoding_put_utf8(struct buf *out, uint32_t code)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < PLANE_ONE ? 2 : 3;

    buf_byte(out, (uint8_t)(leads[more] | code >> 6 * more));
    while (more--)
        buf_byte(out, (uint8_t)(0x80 | (code >> 6 * more & 0x3f)));
}

static bool convert_utf16(struct buf *out, struct bytes text)
{
    if (text.len % 2)
        return false;
    for (size_t at = 2; at < text.len; at += 2) {
        uint32_t code = code_unit_at(text, at),
                 next = at + 2 < text.len ? code_unit_at(text, at + 2) : 0;

        if ((code & ~PAYLOAD) == HIGH && (next & ~PAYLOAD) == LOW) {
            code = PLANE_ONE + ((code & PAYLOAD) << 10 | (next & PAYLOAD));
            at += 2;
        } else if ((code & ~PAYLOAD) == HIGH || (code & ~PAYLOAD) == LOW) {
            return false;
        }
        encoding_put_utf8(out, code);
    }
    return true;
}

void encoding_to_utf8(struct buf *text)
{
    struct bytes all = buf_bytes(text);
    struct buf plain = {0};

    if (bytes_starts(all, bytes_str("\xef\xbb\xbf"))) {
        text->len -= 3;
        memmove(text->data, text->data + 3, text->len);
    } else if ((bytes_starts(all, bytes_str("\xff\xfe")) ||
                bytes_starts(all, bytes_str("\xfe\xff"))) &&
               convert_utf16(&plain, all)) {
        buf_reset(text);
        buf_append(text, plain.data, plain.len);
    }
    buf_deinit(&plain);
}
