#include "lib/jsonschema/json_exact.h"

#include "lib/base/mem.h"

#include <errno.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPACE      " \t\r\n"
#define VERBATIM   0xffu
#define ESCAPE_LEN 6u /* \uXXXX */

/* ---- verbatim nodes ---- */

static json_t *verbatim_new(struct bytes token)
{
    struct buf text = {0};

    buf_byte(&text, VERBATIM);
    buf_append(&text, token.data, token.len);
    json_t *ret = json_stringn_nocheck((const char *)text.data, text.len);

    buf_deinit(&text);
    return ret;
}

static struct bytes verbatim_token(const char *text)
{
    return text && (uint8_t)text[0] == VERBATIM ? bytes_str(text + 1) : (struct bytes){0};
}

struct bytes json_exact_token(const json_t *value)
{
    return verbatim_token(json_string_value(value));
}

/* Returns the code unit of the \uXXXX escape at this offset, or -1. */
static long code_unit_at(struct bytes token, size_t at)
{
    char digits[5] = "";

    if (token.len - at < ESCAPE_LEN || token.data[at] != '\\' || token.data[at + 1] != 'u')
        return -1;
    memcpy(digits, token.data + at + 2, 4);
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtol(digits, NULL, 16) : -1;
}

static bool is_low_surrogate(long unit)
{
    return unit >= 0xdc00 && unit < 0xe000;
}

/* Decodes a quoted string, with U+FFFD for each escape that jansson cannot hold. Returns NULL if the string is
 * invalid. */
static json_t *decode_string(struct bytes token, bool keep_nul, bool *ret_replaced)
{
    struct buf text = {0};

    *ret_replaced = false;
    for (size_t at = 0, len; at < token.len; at += len) {
        long unit = code_unit_at(token, at);
        bool high = unit >= 0xd800 && unit < 0xdc00;
        bool pair = high && is_low_surrogate(code_unit_at(token, at + ESCAPE_LEN));
        bool replaced = (high && !pair) || is_low_surrogate(unit) || (unit == 0 && !keep_nul);

        len = pair ? 2 * ESCAPE_LEN : unit >= 0 ? ESCAPE_LEN : token.data[at] == '\\' ? 2 : 1;
        if (replaced)
            buf_str(&text, "\\ufffd");
        else
            buf_append(&text, token.data + at, len);
        *ret_replaced = *ret_replaced || replaced;
    }
    json_t *ret =
        json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);

    buf_deinit(&text);
    return ret;
}

/* ---- reading ---- */

struct reader {
    struct bytes text;
    size_t at;
    bool rejects_duplicates;
    const char *why;
};

static json_t *set_error(struct reader *r, const char *why)
{
    r->why = r->at < r->text.len ? why : "the text ends too early";
    return NULL;
}

static bool consume_byte(struct reader *r, const char *one_of)
{
    bool found = r->at < r->text.len && r->text.data[r->at] && strchr(one_of, r->text.data[r->at]);

    r->at += found;
    return found;
}

static size_t consume_run(struct reader *r, const char *of)
{
    size_t from = r->at;

    while (consume_byte(r, of))
        ;
    return r->at - from;
}

/* Skips white space first. */
static bool consume_delimiter(struct reader *r, const char *delimiter)
{
    (void)consume_run(r, SPACE);
    return consume_byte(r, delimiter);
}

static struct bytes consumed_since(const struct reader *r, size_t from)
{
    return bytes_of(r->text.data + from, r->at - from);
}

static json_t *read_number(struct reader *r)
{
    static const char digits[] = "0123456789";
    size_t from = r->at;
    char text[24];

    (void)consume_byte(r, "-");
    if (!consume_byte(r, "0") && !consume_run(r, digits))
        return set_error(r, "a value is expected");
    size_t integer_end = r->at;

    if (consume_byte(r, ".") && !consume_run(r, digits))
        return set_error(r, "a digit is expected");
    if (consume_byte(r, "eE")) {
        (void)consume_byte(r, "+-");
        if (!consume_run(r, digits))
            return set_error(r, "a digit is expected");
    }
    struct bytes token = consumed_since(r, from);

    if (r->at > integer_end || token.len >= sizeof(text) || bytes_equal_str(token, "-0"))
        return verbatim_new(token);
    snprintf(text, sizeof(text), BYTES_FMT, BYTES_ARG(token));
    errno = 0;
    long long value = strtoll(text, NULL, 10);

    return errno ? verbatim_new(token) : json_integer(value);
}

/* Call after the opening quote. */
static json_t *read_string(struct reader *r)
{
    size_t from = r->at - 1;
    bool plain = true, replaced = false;

    for (; r->at < r->text.len && r->text.data[r->at] != '"'; r->at++) {
        plain = plain && r->text.data[r->at] != '\\' && r->text.data[r->at] >= ' ';
        r->at += r->text.data[r->at] == '\\' && r->at + 1 < r->text.len;
    }
    if (!consume_byte(r, "\""))
        return set_error(r, "a quote is expected");
    struct bytes token = consumed_since(r, from);
    json_t *ret = plain ? json_stringn((const char *)token.data + 1, token.len - 2)
                        : decode_string(token, /* keep_nul= */ false, &replaced);

    if (!ret) {
        r->at = from;
        return set_error(r, "a string has a control character, an invalid escape or invalid UTF-8");
    }
    if (!replaced)
        return ret;
    json_decref(ret);
    return verbatim_new(token);
}

static bool consume_word(struct reader *r, const char *word)
{
    bool found = bytes_starts(bytes_of(r->text.data + r->at, r->text.len - r->at), bytes_str(word));

    r->at += found ? strlen(word) : 0;
    return found;
}

static json_t *read_value(struct reader *r, unsigned depth);

/* NOLINTNEXTLINE(misc-no-recursion): JSON_EXACT_DEPTH_MAX at most */
static bool read_member(struct reader *r, json_t *object, unsigned depth)
{
    json_t *name =
        consume_delimiter(r, "\"") ? read_string(r) : set_error(r, "a name in quotes is expected");
    json_t *value = NULL;

    if (name && r->rejects_duplicates && json_object_get(object, json_string_value(name)))
        (void)set_error(r, "duplicate object key");
    else if (name)
        value = consume_delimiter(r, ":") ? read_value(r, depth) : set_error(r, "':' is expected");
    if (value)
        json_object_set_new_nocheck(object, json_string_value(name), value);
    json_decref(name);
    return value != NULL;
}

/* Call after the opening bracket. Takes ownership of `items`, an empty array or object. */
/* NOLINTNEXTLINE(misc-no-recursion): JSON_EXACT_DEPTH_MAX at most */
static json_t *read_items(struct reader *r, json_t *items, unsigned depth)
{
    bool array = json_is_array(items), more = !consume_delimiter(r, array ? "]" : "}");

    if (depth > JSON_EXACT_DEPTH_MAX)
        r->why = "it is nested more than 2048 levels deep";
    while (more && !r->why) {
        if (array ? json_array_append_new(items, read_value(r, depth)) != 0
                  : !read_member(r, items, depth))
            break;
        more = consume_delimiter(r, ",");
        if (!more && !consume_delimiter(r, array ? "]" : "}"))
            (void)set_error(r, array ? "',' or ']' is expected" : "',' or '}' is expected");
    }
    if (!r->why)
        return items;
    json_decref(items);
    return NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): JSON_EXACT_DEPTH_MAX at most */
static json_t *read_value(struct reader *r, unsigned depth)
{
    if (consume_delimiter(r, "\""))
        return read_string(r);
    if (consume_byte(r, "["))
        return read_items(r, json_array(), depth + 1);
    if (consume_byte(r, "{"))
        return read_items(r, json_object(), depth + 1);
    if (consume_word(r, "true"))
        return json_true();
    if (consume_word(r, "false"))
        return json_false();
    return consume_word(r, "null") ? json_null() : read_number(r);
}

json_t *json_exact_read(struct bytes text, size_t flags, json_error_t *error)
{
    struct reader r = {.text = text.len ? text : bytes_str(""),
                       .rejects_duplicates = flags & JSON_REJECT_DUPLICATES};
    json_t *ret = read_value(&r, 0);

    if (ret)
        (void)consume_run(&r, SPACE);
    if (ret && r.at < text.len) {
        json_decref(ret);
        ret = set_error(&r, "there is more text after the value");
    }
    if (!ret && error) {
        *error = (json_error_t){.position = (int)r.at + 1};
        snprintf(error->text, sizeof(error->text), "%s", r.why);
    }
    return ret;
}

/* ---- writing ---- */

static int append_to_buf(const char *data, size_t len, void *out)
{
    buf_append(out, data, len);
    return 0;
}

static void write_scalar(struct buf *out, const json_t *value, size_t flags)
{
    struct bytes token = json_exact_token(value);

    if (token.len)
        buf_append(out, token.data, token.len);
    else
        json_dump_callback(value, append_to_buf, out, flags | JSON_ENCODE_ANY);
}

/* Writes the separator before item number `n`. With `n` 0, it also precedes the closing bracket. */
static void write_separator(struct buf *out, size_t n, size_t flags, unsigned depth)
{
    size_t indent = flags & JSON_MAX_INDENT;

    buf_str(out, n ? "," : "");
    if (indent)
        buf_printf(out, "\n%*s", (int)(indent * depth), "");
    else if (n && !(flags & JSON_COMPACT))
        buf_byte(out, ' ');
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The caller frees the array. */
static const char **list_member_names(const json_t *object, bool sorted)
{
    const char **names = mem_alloc((json_object_size(object) + 1) * sizeof(*names)), *name;
    size_t n = 0;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)object, name, value) names[n++] = name;
    if (sorted)
        qsort(names, n, sizeof(*names), compare_names);
    return names;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the value, like jansson's own functions */
static void write_value(struct buf *out, const json_t *value, size_t flags, unsigned depth)
{
    size_t n = json_array_size(value) + json_object_size(value);

    if (!n) {
        write_scalar(out, value, flags);
        return;
    }
    const char **names =
        json_is_object(value) ? list_member_names(value, flags & JSON_SORT_KEYS) : NULL;

    buf_byte(out, names ? '{' : '[');
    for (size_t i = 0; i < n; i++) {
        write_separator(out, i, flags, depth + 1);
        if (names) {
            json_t *name = json_string_nocheck(names[i]);

            write_scalar(out, name, flags);
            json_decref(name);
            buf_str(out, flags & JSON_COMPACT ? ":" : ": ");
        }
        write_value(out, names ? json_object_get(value, names[i]) : json_array_get(value, i), flags,
                    depth + 1);
    }
    write_separator(out, 0, flags, depth);
    buf_byte(out, names ? '}' : ']');
    mem_free(names);
}

/* jansson's writer fails on a verbatim value, but omits a verbatim name and reports success. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the value, like jansson's own functions */
static bool has_verbatim_name(const json_t *value)
{
    const char *name;
    json_t *member;

    for (size_t i = 0; i < json_array_size(value); i++) {
        if (has_verbatim_name(json_array_get(value, i)))
            return true;
    }
    json_object_foreach((json_t *)(uintptr_t)value, name, member)
    {
        if (verbatim_token(name).len || has_verbatim_name(member))
            return true;
    }
    return false;
}

void json_exact_write(struct buf *out, const json_t *value, size_t flags)
{
    size_t from = out->len;

    /* Most values have no verbatim node, and jansson writes those faster. */
    if (!has_verbatim_name(value) &&
        json_dump_callback(value, append_to_buf, out, flags | JSON_ENCODE_ANY) == 0)
        return;
    out->len = from;
    write_value(out, value, flags, 0);
}

/* ---- approximating ---- */

/* `token` must be followed by a NUL. */
static json_t *approximate_token(struct bytes token, bool keep_nul)
{
    bool replaced;

    if (token.data[0] == '"')
        return decode_string(token, keep_nul, &replaced);
    double real = strtod((const char *)token.data, NULL);

    return json_real(real > DBL_MAX ? DBL_MAX : real < -DBL_MAX ? -DBL_MAX : real);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the value, like jansson's own functions */
json_t *json_exact_approximate(const json_t *value)
{
    struct bytes token = json_exact_token(value);
    const char *name;
    json_t *member;

    if (token.len)
        return approximate_token(token, /* keep_nul= */ true);
    if (!json_is_array(value) && !json_is_object(value))
        return json_incref((json_t *)(uintptr_t)value);
    json_t *ret = json_is_array(value) ? json_array() : json_object();

    for (size_t i = 0; i < json_array_size(value); i++)
        json_array_append_new(ret, json_exact_approximate(json_array_get(value, i)));
    json_object_foreach((json_t *)(uintptr_t)value, name, member)
    {
        token = verbatim_token(name);
        json_t *decoded = token.len ? approximate_token(token, /* keep_nul= */ false) : NULL;

        json_object_set_new(ret, decoded ? json_string_value(decoded) : name,
                            json_exact_approximate(member));
        json_decref(decoded);
    }
    return ret;
}
