#include "addons/earn/stored.h"

#include "addons/bus/rules/rule_value.h"
#include "addons/earn/raw_json.h"

#include <inttypes.h>
#include <string.h>

static void write_list(struct buf *out, const struct stored_field *f, const char *value)
{
    size_t n = *(const size_t *)(const void *)(value + f->count_offset);

    buf_byte(out, '[');
    for (size_t i = 0; i < n; i++) {
        buf_str(out, i ? "," : "");
        stored_write(out, f->fields, value + f->offset + i * f->size);
    }
    buf_byte(out, ']');
}

static void write_field(struct buf *out, const struct stored_field *f, const char *value)
{
    const void *at = value + f->offset;
    struct value text;

    switch (f->kind) {
    case STORED_NUMBER:
        buf_printf(out, "%" PRId64, *(const int64_t *)at);
        break;
    case STORED_MONEY:
        buf_byte(out, '"');
        money_write(out, *(const money *)at, 0);
        buf_byte(out, '"');
        break;
    case STORED_TEXT:
        text = value_text(bytes_str(at));
        value_write(out, &text);
        break;
    case STORED_ONE:
        stored_write(out, f->fields, at);
        break;
    case STORED_LIST:
        write_list(out, f, value);
        break;
    }
}

void stored_write(struct buf *out, const struct stored_field *fields, const void *value)
{
    for (const struct stored_field *f = fields; f->name; f++) {
        buf_printf(out, "%c\"%s\":", f == fields ? '{' : ',', f->name);
        write_field(out, f, value);
    }
    buf_byte(out, '}');
}

static bool read_object(char *ret, const struct stored_field *fields, struct bytes object,
                        struct arena *mem);

static bool read_list(char *ret, const struct stored_field *f, struct bytes list, struct arena *mem)
{
    size_t *n = (size_t *)(void *)(ret + f->count_offset), at = 0;
    struct bytes item;

    for (; raw_next_item(list, &at, &item, mem); ++*n) {
        if (*n == (size_t)f->limit ||
            !read_object(ret + f->offset + *n * f->size, f->fields, item, mem))
            return false;
    }
    return raw_is_list(list);
}

static bool read_field(char *ret, const struct stored_field *f, struct bytes value,
                       struct arena *mem)
{
    void *at = ret + f->offset;
    money number;

    switch (f->kind) {
    case STORED_NUMBER:
        if (!money_read(&number, value, 0) || number < 0 || number > f->limit)
            return false;
        *(int64_t *)at = (int64_t)number;
        return true;
    case STORED_MONEY:
        return raw_read_money(at, value, 0, mem);
    case STORED_TEXT:
        text_sanitize(at, f->size, raw_text(value, mem));
        return true;
    case STORED_ONE:
        return read_object(at, f->fields, value, mem);
    default:
        return read_list(ret, f, value, mem);
    }
}

static bool read_object(char *ret, const struct stored_field *fields, struct bytes object,
                        struct arena *mem)
{
    if (!bytes_starts(object, bytes_str("{")))
        return false;
    for (const struct stored_field *f = fields; f->name; f++) {
        struct bytes value = raw_member(object, f->name, mem);

        if (value.len && !read_field(ret, f, value, mem))
            return false;
    }
    return true;
}

bool stored_read(void *ret, size_t size, const struct stored_field *fields, struct bytes text)
{
    struct arena mem = {0};

    memset(ret, 0, size);
    bool read = read_object(ret, fields, raw_validate(text, &mem), &mem);

    if (!read)
        memset(ret, 0, size);
    arena_deinit(&mem);
    return read;
}
