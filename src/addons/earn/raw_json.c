#include "addons/earn/raw_json.h"

#include "addons/bus/rules/rule_json.h"

static bool starts_with(struct bytes value, char c)
{
    return value.len && value.data[0] == (uint8_t)c;
}

struct bytes raw_validate(struct bytes text, struct arena *mem)
{
    struct value v;

    if (!text.len || json_parse_value(&v, text, mem) != text.len)
        return (struct bytes){0};
    while (text.data[0] <= ' ')
        text = bytes_of(text.data + 1, text.len - 1);
    while (text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

struct bytes raw_member(struct bytes object, const char *name, struct arena *mem)
{
    struct bytes found, value;
    size_t at = 0;

    while (starts_with(object, '{') && json_next_raw(object, &at, &found, &value, mem)) {
        if (bytes_equal_str(found, name))
            return value;
    }
    return (struct bytes){0};
}

bool raw_next_item(struct bytes list, size_t *at, struct bytes *ret, struct arena *mem)
{
    struct bytes name;

    return starts_with(list, '[') && json_next_raw(list, at, &name, ret, mem);
}

bool raw_is_null(struct bytes value)
{
    return !value.len || starts_with(value, 'n');
}

bool raw_is_list(struct bytes value)
{
    return starts_with(value, '[') || starts_with(value, 'n');
}

struct bytes raw_text(struct bytes value, struct arena *mem)
{
    struct value v = {0};

    if (starts_with(value, '"'))
        json_parse_value(&v, value, mem);
    return v.text;
}

bool raw_read_money(money *ret, struct bytes value, unsigned scale, struct arena *mem)
{
    return money_read(ret, starts_with(value, '"') ? raw_text(value, mem) : value, scale);
}

void text_sanitize(char *to, size_t size, struct bytes text)
{
    size_t n = text.len < size ? text.len : size - 1;

    for (size_t i = 0; i < n; i++)
        to[i] = (char)(text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : '?');
    to[n] = 0;
}

void text_sanitize_printf(char *to, size_t size, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    text_sanitize(to, size, buf_bytes(&text));
    buf_deinit(&text);
}
