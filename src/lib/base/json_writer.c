#include "lib/base/json_writer.h"

#include "lib/base/base64.h"

#include <string.h>

#define NUMBER_MAX 20 /* characters of a 64-bit integer, including any sign */

/* True if the output ends with a complete value. */
static bool needs_comma(const struct buf *out)
{
    uint8_t last = out->len > 0 ? out->data[out->len - 1] : '[';

    return last != '{' && last != '[' && last != ':';
}

static void write_separator(struct buf *out)
{
    if (needs_comma(out))
        buf_byte(out, ',');
}

void json_open(struct buf *out, char bracket)
{
    write_separator(out);
    buf_byte(out, (uint8_t)bracket);
}

void json_close(struct buf *out, char bracket)
{
    buf_byte(out, (uint8_t)bracket);
}

static void escape_char(struct buf *out, uint8_t c, enum json_style style)
{
    static const char letters[0x80] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
                                       ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};
    static const char *const abbreviated[] = {
        [JSON_STYLE_SHORT] = "\"\\btnfr",
        [JSON_STYLE_MINIMAL] = "\"\\",
        [JSON_STYLE_AUDIT] = "\"\\n",
        [JSON_STYLE_NUMERIC] = "",
    };

    if (letters[c] && strchr(abbreviated[style], letters[c]))
        buf_append(out, (const char[]){'\\', letters[c]}, 2);
    else
        buf_printf(out, "\\u%04x", c);
}

void json_escape(struct buf *out, struct bytes text, enum json_style style)
{
    size_t from = 0;

    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c >= 0x20 && c != '"' && c != '\\' && (c != 0x7f || style == JSON_STYLE_MINIMAL))
            continue;
        buf_append(out, text.data + from, i - from);
        escape_char(out, c, style);
        from = i + 1;
    }
    if (text.len > from)
        buf_append(out, text.data + from, text.len - from);
}

void json_quote(struct buf *out, struct bytes text, enum json_style style)
{
    buf_reserve(out, text.len + 2); /* avoids regrowth: a response has thousands of strings */
    buf_byte(out, '"');
    json_escape(out, text, style);
    buf_byte(out, '"');
}

void json_text(struct buf *out, struct bytes text)
{
    write_separator(out);
    json_quote(out, text, JSON_STYLE_SHORT);
}

void json_name(struct buf *out, const char *name)
{
    write_separator(out);
    buf_byte(out, '"');
    buf_str(out, name);
    buf_append(out, "\":", 2);
}

/* Avoids printf(), which would take longer than all the rest of a response. */
static void add_number(struct buf *out, bool negative, uint64_t value)
{
    char text[NUMBER_MAX];
    size_t at = sizeof(text);

    do
        text[--at] = (char)('0' + value % 10);
    while ((value /= 10) > 0);
    if (negative)
        text[--at] = '-';
    write_separator(out);
    buf_append(out, text + at, sizeof(text) - at);
}

void json_number(struct buf *out, int64_t value)
{
    add_number(out, value < 0, value < 0 ? UINT64_C(0) - (uint64_t)value : (uint64_t)value);
}

void json_put_text(struct buf *out, const char *name, struct bytes text)
{
    json_name(out, name);
    json_text(out, text);
}

void json_put_string(struct buf *out, const char *name, const char *text)
{
    json_put_text(out, name, bytes_str(text));
}

void json_put_unsigned(struct buf *out, const char *name, uint64_t value)
{
    json_name(out, name);
    add_number(out, /* negative= */ false, value);
}

void json_put_bool(struct buf *out, const char *name, bool value)
{
    json_name(out, name);
    write_separator(out);
    buf_str(out, value ? "true" : "false");
}

void json_put_ulid(struct buf *out, const char *name, const struct ulid *id)
{
    json_name(out, name);
    json_text(out, bytes_str(ulid_text(id).s));
}

void json_put_texts(struct buf *out, const char *name, const struct bytes *texts, uint32_t n)
{
    json_name(out, name);
    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++)
        json_text(out, texts[i]);
    json_close(out, ']');
}

void json_put_base64(struct buf *out, const char *name, struct bytes in)
{
    json_name(out, name);
    if (!in.len) {
        buf_str(out, "null");
        return;
    }
    buf_byte(out, '"');
    base64_print(out, in, BASE64_STANDARD);
    buf_byte(out, '"');
}
