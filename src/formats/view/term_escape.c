#include "formats/view/term_escape.h"

#include "core/wire/text.h"
#include "lib/base/controls.h"

/* The length of the first character; 0 if it is not UTF-8. */
static size_t character_len(struct bytes text)
{
    size_t len = 1;

    while (text.data[0] >= 0x80 && len < text.len && len < 4 && (text.data[len] & 0xc0) == 0x80)
        len++;
    return wire_text_ok(bytes_of(text.data, len)) ? len : 0;
}

static void escape_text(struct buf *out, struct bytes text, bool multiline)
{
    while (text.len > 0) {
        uint32_t c = 0;
        size_t len = controls_length_at(text, 0, &c);

        if (len && !(multiline && (c == '\n' || c == '\t'))) {
            buf_printf(out, c < 0x80 ? "\\x%02x" : "\\u%04x", c);
        } else if ((len = character_len(text)) > 0) {
            buf_append(out, text.data, len);
        } else {
            buf_printf(out, "\\x%02x", text.data[0]);
            len = 1;
        }
        text = bytes_of(text.data + len, text.len - len);
    }
}

void term_escape_line(struct buf *out, struct bytes text)
{
    escape_text(out, text, /* multiline= */ false);
}

void term_escape_lines(struct buf *out, struct bytes text)
{
    escape_text(out, text, /* multiline= */ true);
}

void term_escape_json(struct buf *out, struct bytes json)
{
    controls_escape_json(out, json);
}

size_t term_escape_width(struct bytes line)
{
    size_t width = 0;

    for (size_t i = 0; i < line.len; i++)
        width += (line.data[i] & 0xc0) != 0x80;
    return width;
}
