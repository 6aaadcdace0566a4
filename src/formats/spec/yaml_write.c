#include "formats/spec/yaml_write.h"

#include "lib/base/ascii.h"
#include "lib/base/controls.h"

/* True if the string needs no quotes: it starts with a letter or /, has only safe characters, and is not a listed
 * keyword of YAML 1.1. */
static bool is_plain(struct bytes text)
{
    static const char *const keywords[] = {"null", "Null", "NULL", "true", "false", "yes",
                                           "no",   "on",   "off",  "y",    "n"};

    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '/';

        if (!letter && (i == 0 || !(ascii_is_digit(c) || c == '-' || c == '_' || c == '.')))
            return false;
    }
    for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++) {
        if (bytes_equal_str(text, keywords[i]))
            return false;
    }
    return text.len > 0;
}

void yaml_write(struct buf *out, struct bytes text)
{
    if (is_plain(text)) {
        buf_append(out, text.data, text.len);
        return;
    }
    buf_byte(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        uint32_t control = 0;
        size_t len = controls_length_at(text, i, &control);

        if (c == '"' || c == '\\')
            buf_printf(out, "\\%c", c);
        else if (c == '\n')
            buf_str(out, "\\n");
        else if (len)
            buf_printf(out, len == 1 ? "\\x%02x" : "\\u%04x", control);
        else
            buf_byte(out, c);
        i += len ? len - 1 : 0;
    }
    buf_byte(out, '"');
}

/* True if the string contains a newline and a literal block can represent it exactly. */
static bool fits_literal_block(struct bytes text)
{
    bool has_newline = false;
    uint32_t control;

    if (text.len < 2 || text.data[0] == ' ' || text.data[0] == '\n' ||
        (text.data[text.len - 1] == '\n' && text.data[text.len - 2] == '\n'))
        return false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\n' && controls_length_at(text, i, &control))
            return false;
        has_newline = has_newline || text.data[i] == '\n';
    }
    return has_newline;
}

void yaml_write_lines(struct buf *out, struct bytes text, const char *indent)
{
    bool at_line_start = true; /* empty lines get no indent */

    if (!fits_literal_block(text)) {
        yaml_write(out, text);
        buf_byte(out, '\n');
        return;
    }
    buf_str(out, text.data[text.len - 1] == '\n' ? "|\n" : "|-\n");
    for (size_t i = 0; i < text.len; i++) {
        if (at_line_start && text.data[i] != '\n')
            buf_str(out, indent);
        buf_byte(out, text.data[i]);
        at_line_start = text.data[i] == '\n';
    }
    if (!at_line_start)
        buf_byte(out, '\n');
}
