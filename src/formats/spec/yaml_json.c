#include "formats/spec/yaml_json.h"

#include "lib/base/ascii.h"
#include "lib/base/json_writer.h"

static size_t count_digits(struct bytes text, size_t at)
{
    size_t from = at;

    while (at < text.len && ascii_is_digit(text.data[at]))
        at++;
    return at - from;
}

/* Follows RFC 8259, so 007, +1, .5 and 0x10 are strings. */
static bool is_number(struct bytes text)
{
    size_t at = text.len && text.data[0] == '-', int_digits = count_digits(text, at);
    bool valid = int_digits == 1 || (int_digits > 1 && text.data[at] != '0');

    at += int_digits;
    if (valid && at < text.len && text.data[at] == '.') {
        valid = count_digits(text, at + 1) > 0;
        at += 1 + count_digits(text, at + 1);
    }
    if (valid && at < text.len && (text.data[at] | 0x20) == 'e') {
        at++;
        at += at < text.len && (text.data[at] == '+' || text.data[at] == '-');
        valid = count_digits(text, at) > 0;
        at += count_digits(text, at);
    }
    return valid && at == text.len;
}

static void print_scalar(struct buf *out, const struct yaml_node *node)
{
    bool literal = bytes_equal_str(node->text, "true") || bytes_equal_str(node->text, "false") ||
                   is_number(node->text);

    if (node->plain && literal)
        buf_append(out, node->text.data, node->text.len);
    else
        json_quote(out, node->text, JSON_STYLE_MINIMAL);
}

void yaml_json_write(struct buf *out, const struct yaml_node *node)
{
    if (node->kind == YAML_NULL) {
        buf_str(out, "null");
        return;
    }
    if (node->kind == YAML_TEXT) {
        print_scalar(out, node);
        return;
    }
    buf_byte(out, node->kind == YAML_MAP ? '{' : '[');
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        if (node->kind == YAML_MAP) {
            json_quote(out, item->key, JSON_STYLE_MINIMAL);
            buf_str(out, ": ");
        }
        yaml_json_write(out, item);
        buf_str(out, item->next ? ", " : "");
    }
    buf_byte(out, node->kind == YAML_MAP ? '}' : ']');
}
