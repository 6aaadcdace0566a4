/* The built-in functions of expressions. Each gets its maximum number of arguments; omitted ones are null. */
#include "addons/bus/rules/expr_internal.h"
#include "lib/calendar/civil.h"

#include <string.h>

static const struct value none;

static struct value convert_case(const struct value *v, uint8_t from, struct arena *mem)
{
    if (v->kind != VALUE_TEXT || v->text.len > EXPR_TEXT_MAX)
        return none;
    uint8_t *text = arena_alloc(mem, v->text.len + 1);

    for (size_t i = 0; i < v->text.len; i++) {
        uint8_t c = v->text.data[i];

        text[i] = c >= from && c < from + 26 ? c ^ 0x20 : c;
    }
    return value_text(bytes_of(text, v->text.len));
}

static struct value fn_lower(const struct value *args, struct arena *mem)
{
    return convert_case(args, 'A', mem);
}

static struct value fn_upper(const struct value *args, struct arena *mem)
{
    return convert_case(args, 'a', mem);
}

/* Counts the characters of a string, the items of a list, or the members of an object. */
static struct value fn_length(const struct value *args, struct arena *mem)
{
    struct bytes name;
    struct value item;
    int64_t n = 0;
    size_t at = 0;

    if (args->kind == VALUE_TEXT) {
        for (size_t i = 0; i < args->text.len; i++)
            n += (args->text.data[i] & 0xc0) != 0x80;
    } else if (args->kind == VALUE_LIST || args->kind == VALUE_OBJECT) {
        while (json_next(args->text, &at, &name, &item, mem))
            n++;
    } else {
        return none;
    }
    return value_number(decimal_of(n));
}

static struct value fn_round(const struct value *args, struct arena *mem)
{
    int64_t places = 0;

    (void)mem;
    if (args[0].kind != VALUE_NUMBER)
        return none;
    if (args[1].kind == VALUE_NUMBER && !decimal_to_int(&places, args[1].number))
        return none;
    places = places > 18 ? 18 : places < -18 ? -18 : places;
    return value_number(decimal_round(args[0].number, (int)places));
}

static struct value fn_floor(const struct value *args, struct arena *mem)
{
    (void)mem;
    return args->kind == VALUE_NUMBER ? value_number(decimal_floor(args->number)) : none;
}

static struct value fn_abs(const struct value *args, struct arena *mem)
{
    if (args->kind != VALUE_NUMBER)
        return none;
    return args->number.digits < 0 ? value_negate(args, mem) : *args;
}

static struct value fn_number(const struct value *args, struct arena *mem)
{
    if (args->kind == VALUE_TEXT)
        return value_parse_number(args->text, mem);
    return args->kind == VALUE_NUMBER ? *args : none;
}

static struct value fn_text(const struct value *args, struct arena *mem)
{
    struct buf out = {0};

    if (args->kind == VALUE_TEXT || args->kind == VALUE_NONE)
        return *args;
    if (args->text.len > EXPR_TEXT_MAX)
        return none;
    value_print(&out, args);
    struct value ret = value_text(arena_bytes(mem, buf_bytes(&out)));

    buf_deinit(&out);
    return ret;
}

/* ---- times ---- */

struct value expr_to_time(const struct value *v)
{
    int64_t ms;

    if (v->kind == VALUE_TEXT && civil_read_time(v->text, &ms))
        return value_number(decimal_of(ms));
    return v->kind == VALUE_NUMBER ? *v : none;
}

static struct value fn_time(const struct value *args, struct arena *mem)
{
    (void)mem;
    return expr_to_time(args);
}

/* ---- choices ---- */

/* Returns the nth dot-separated token, from 1: word(@subject, 2). */
static struct value fn_word(const struct value *args, struct arena *mem)
{
    struct bytes t = args[0].text;
    int64_t n = 0;

    (void)mem;
    if (args[0].kind != VALUE_TEXT || args[1].kind != VALUE_NUMBER ||
        !decimal_to_int(&n, args[1].number) || n < 1)
        return none;
    for (;;) {
        const uint8_t *dot = t.len ? memchr(t.data, '.', t.len) : NULL;
        size_t len = dot ? (size_t)(dot - t.data) : t.len;

        if (--n == 0)
            return value_text(bytes_of(t.data, len));
        if (!dot)
            return none;
        t = bytes_of(dot + 1, t.len - len - 1);
    }
}

static struct value fn_if(const struct value *args, struct arena *mem)
{
    (void)mem;
    return args[0].kind == VALUE_BOOL && args[0].truth ? args[1] : args[2];
}

static struct value fn_default(const struct value *args, struct arena *mem)
{
    (void)mem;
    return args[0].kind == VALUE_NONE ? args[1] : args[0];
}

const struct expr_function expr_functions[] = {
    {"lower", 1, 1, fn_lower},
    {"upper", 1, 1, fn_upper},
    {"length", 1, 1, fn_length},
    {"round", 1, 2, fn_round},
    {"floor", 1, 1, fn_floor},
    {"abs", 1, 1, fn_abs},
    {"number", 1, 1, fn_number},
    {"text", 1, 1, fn_text},
    {"time", 1, 1, fn_time},
    {"word", 2, 2, fn_word},
    {"if", 2, 3, fn_if},
    {"default", 2, 2, fn_default},
    {.name = NULL},
};
