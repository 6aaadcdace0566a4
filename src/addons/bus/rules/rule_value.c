#include "addons/bus/rules/rule_value.h"

#include "addons/bus/rules/numeral.h"
#include "lib/base/json_writer.h"

struct value value_text(struct bytes text)
{
    return (struct value){.kind = VALUE_TEXT, .text = text};
}

struct value value_number(struct decimal d)
{
    return (struct value){.kind = VALUE_NUMBER, .number = d};
}

struct value value_json_number(struct bytes text)
{
    struct value ret = {.kind = VALUE_NUMBER};

    if (!decimal_read(&ret.number, text))
        return (struct value){.kind = VALUE_HUGE, .text = text};
    if (numeral_is_long(text))
        ret.text = text;
    return ret;
}

struct value value_parse_number(struct bytes text, struct arena *mem)
{
    struct value ret = {.kind = VALUE_NUMBER};
    struct buf json = {0};

    if (!decimal_read(&ret.number, text))
        return (struct value){0};
    if (numeral_is_long(text)) { /* Normalize it, because JSON forbids leading zeros. */
        numeral_write(&json, text);
        ret.text = arena_bytes(mem, buf_bytes(&json));
        buf_deinit(&json);
    }
    return ret;
}

static bool is_number(const struct value *v)
{
    return v->kind == VALUE_NUMBER || v->kind == VALUE_HUGE;
}

struct value value_negate(const struct value *v, struct arena *mem)
{
    struct value ret = {.kind = v->kind, .number = decimal_negate(v->number)};

    if (!is_number(v))
        return (struct value){0};
    if (v->text.len && v->text.data[0] == '-')
        ret.text = bytes_of(v->text.data + 1, v->text.len - 1);
    else if (v->text.len)
        ret.text = bytes_str(arena_printf(mem, "-" BYTES_FMT, BYTES_ARG(v->text)));
    return ret;
}

static int compare_numbers(const struct value *a, const struct value *b)
{
    struct buf x = {0}, y = {0};

    if (!a->text.len && !b->text.len)
        return decimal_compare(a->number, b->number);
    value_print(&x, a);
    value_print(&y, b);
    int order = numeral_compare(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return order;
}

struct value value_bool(bool truth)
{
    return (struct value){.kind = VALUE_BOOL, .truth = truth};
}

bool value_equal(const struct value *a, const struct value *b)
{
    if (is_number(a) && is_number(b))
        return compare_numbers(a, b) == 0;
    if (a->kind != b->kind)
        return false;
    switch (a->kind) {
    case VALUE_NONE:
        return true;
    case VALUE_BOOL:
        return a->truth == b->truth;
    default:
        return bytes_equal(a->text, b->text);
    }
}

bool value_compare(int *ret, const struct value *a, const struct value *b)
{
    if (is_number(a) && is_number(b))
        *ret = compare_numbers(a, b);
    else if (a->kind == VALUE_TEXT && b->kind == VALUE_TEXT)
        *ret = bytes_compare(a->text, b->text);
    else
        return false;
    return true;
}

/* Returns the unpaired surrogate at this offset, which is stored in UTF-8's three-byte form, or 0. */
static unsigned surrogate_at(struct bytes text, size_t at)
{
    const uint8_t *s = text.data + at;

    if (text.len - at < 3 || s[0] != 0xed || (s[1] & 0xe0) != 0xa0 || (s[2] & 0xc0) != 0x80)
        return 0;
    return 0xd000u | (s[1] & 0x3fu) << 6 | (s[2] & 0x3fu);
}

static void write_text(struct buf *out, struct bytes text)
{
    size_t from = 0;

    buf_byte(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        unsigned surrogate = text.data[i] == 0xed ? surrogate_at(text, i) : 0;

        if (!surrogate)
            continue;
        json_escape(out, bytes_of(text.data + from, i - from), JSON_STYLE_MINIMAL);
        buf_printf(out, "\\u%04x", surrogate);
        i += 2;
        from = i + 1;
    }
    if (from < text.len)
        json_escape(out, bytes_of(text.data + from, text.len - from), JSON_STYLE_MINIMAL);
    buf_byte(out, '"');
}

/* Outside of JSON there is no way to write an unpaired surrogate. */
static void print_text(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (surrogate_at(text, i)) {
            buf_str(out, "\xef\xbf\xbd"); /* U+FFFD */
            i += 2;
        } else {
            buf_byte(out, text.data[i]);
        }
    }
}

void value_write_key(struct buf *out, const struct value *v)
{
    if (is_number(v) && v->text.len)
        numeral_write(out, v->text);
    else
        value_write(out, v);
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
        if (v->text.len)
            buf_append(out, v->text.data, v->text.len);
        else
            decimal_write(out, v->number);
        break;
    case VALUE_TEXT:
        print_text(out, v->text);
        break;
    default:
        buf_append(out, v->text.data, v->text.len);
    }
}
