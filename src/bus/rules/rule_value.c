#include "bus/rules/rule_value.h"

struct value value_text(struct bytes text)
{
    return (struct value){.kind = VALUE_TEXT, .text = text};
}

struct value value_number(struct decimal d)
{
    return (struct value){.kind = VALUE_NUMBER, .number = d};
}

struct value value_bool(bool truth)
{
    return (struct value){.kind = VALUE_BOOL, .truth = truth};
}

bool value_equal(const struct value *a, const struct value *b)
{
    if (a->kind != b->kind)
        return false;
    switch (a->kind) {
    case VALUE_NONE:
        return true;
    case VALUE_BOOL:
        return a->truth == b->truth;
    case VALUE_NUMBER:
        return decimal_compare(a->number, b->number) == 0;
    default:
        return bytes_equal(a->text, b->text);
    }
}

bool value_compare(int *ret, const struct value *a, const struct value *b)
{
    if (a->kind != b->kind || (a->kind != VALUE_NUMBER && a->kind != VALUE_TEXT))
        return false;
    *ret = a->kind == VALUE_NUMBER ? decimal_compare(a->number, b->number)
                                   : bytes_compare(a->text, b->text);
    return true;
}

static void write_text(struct buf *out, struct bytes text)
{
    buf_byte(out, '"');
    for (size_t i = 0, from = 0; i <= text.len; i++) {
        if (i < text.len && text.data[i] >= ' ' && text.data[i] != '"' && text.data[i] != '\\')
            continue;
        buf_append(out, text.data + from, i - from);
        if (i < text.len && text.data[i] < ' ')
            buf_printf(out, "\\u%04x", text.data[i]);
        else if (i < text.len)
            buf_printf(out, "\\%c", text.data[i]);
        from = i + 1;
    }
    buf_byte(out, '"');
}

void value_write(struct buf *out, const struct value *v)
{
    if (v->kind == VALUE_TEXT)
        write_text(out, v->text);
    else
        value_print(out, v);
}

void value_print(struct buf *out, const struct value *v)
{
    switch (v->kind) {
    case VALUE_NONE:
        buf_str(out, "null");
        break;
    case VALUE_BOOL:
        buf_str(out, v->truth ? "true" : "false");
        break;
    case VALUE_NUMBER:
        decimal_write(out, v->number);
        break;
    default:
        buf_append(out, v->text.data, v->text.len);
    }
}
