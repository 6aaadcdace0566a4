#include "spec/compose_text.h"

#include <string.h>

static bool is_letter(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static struct bytes from(struct bytes text, size_t at)
{
    return at < text.len ? bytes_of(text.data + at, text.len - at) : (struct bytes){0};
}

/* ---- variables ---- */

static size_t name_len(struct bytes text)
{
    size_t len = 0;

    while (len < text.len && (is_letter(text.data[len]) || (len && is_digit(text.data[len]))))
        len++;
    return len;
}

/* The closing brace that belongs to the one before `text`; text.len: there is none. */
static size_t brace_end(struct bytes text)
{
    size_t depth = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '}' && depth-- == 0)
            return i;
        if (text.data[i] == '{' && i && text.data[i - 1] == '$')
            depth++;
    }
    return text.len;
}

static int append(struct compose_text *t, struct buf *out, struct bytes text, struct buf *why,
                  unsigned depth);

/* NAME, and behind it what is to be where it is not set: -x :-x ?x :?x, or where it is: +x :+x. */
static int append_variable(struct compose_text *t, struct buf *out, struct bytes text,
                           struct buf *why, unsigned depth)
{
    size_t len = name_len(text);
    const char *name = arena_str(t->mem, bytes_of(text.data, len));
    const char *value = t->world->variable(t->world->arg, name);
    struct bytes rest = from(text, len);
    bool empty_too = rest.len && rest.data[0] == ':';
    bool is_set = value && (!empty_too || value[0]);

    rest = from(rest, empty_too);
    uint8_t kind = rest.len ? rest.data[0] : 0;

    if (!len || (rest.len && !strchr("-?+", kind))) {
        buf_printf(why, "${" BYTES_FMT "} is no variable; a dollar sign is written $$",
                   BYTES_ARG(text));
        return 1;
    }
    if (kind == '+')
        return is_set ? append(t, out, from(rest, 1), why, depth) : 0;
    if (is_set) {
        buf_str(out, value);
        return 0;
    }
    if (kind == '-')
        return append(t, out, from(rest, 1), why, depth);
    if (kind == '?') {
        buf_printf(why, "%s is not set: " BYTES_FMT, name, BYTES_ARG(from(rest, 1)));
        return 1;
    }
    buf_printf(&t->unset, ", %s", name);
    return 0;
}

static int append(struct compose_text *t, struct buf *out, struct bytes text, struct buf *why,
                  unsigned depth)
{
    if (depth > 8) {
        buf_str(why, "variables stand too deep in each other");
        return 1;
    }
    while (text.len) {
        const uint8_t *dollar = memchr(text.data, '$', text.len);
        size_t len = dollar ? (size_t)(dollar - text.data) : text.len;

        buf_append(out, text.data, len);
        text = from(text, len + 1);
        if (!dollar)
            break;
        uint8_t next = text.len ? text.data[0] : 0;
        size_t end = next == '{' ? brace_end(from(text, 1)) : name_len(text);

        if (next == '{' && end == text.len - 1) {
            buf_str(why, "${ without }; a dollar sign is written $$");
            return 1;
        }
        if (next == '$') {
            buf_byte(out, '$');
            text = from(text, 1);
        } else if (next == '{') {
            if (append_variable(t, out, bytes_of(text.data + 1, end), why, depth + 1))
                return 1;
            text = from(text, end + 2);
        } else if (end) {
            if (append_variable(t, out, bytes_of(text.data, end), why, depth + 1))
                return 1;
            text = from(text, end);
        } else {
            buf_byte(out, '$');
        }
    }
    return 0;
}

int compose_interpolate(struct compose_text *t, struct bytes text, struct bytes *ret,
                        struct buf *why)
{
    struct buf out = {0};
    int rc = append(t, &out, text, why, 0);

    *ret = arena_bytes(t->mem, buf_bytes(&out));
    buf_deinit(&out);
    return rc;
}

struct bytes compose_literal(struct arena *mem, struct bytes text)
{
    struct buf out = {0};

    for (size_t i = 0; i < text.len; i++) {
        bool opens = text.data[i] == '$' && i + 1 < text.len && text.data[i + 1] == '{';

        buf_str(&out, opens ? "${$}" : "");
        if (!opens)
            buf_byte(&out, text.data[i]);
    }
    struct bytes ret = arena_bytes(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

/* ---- command lines ---- */

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* A word from *at on. False: a quote has no end. */
static bool take_word(struct bytes text, size_t *at, struct buf *out)
{
    uint8_t quote = 0;

    for (; *at < text.len; ++*at) {
        uint8_t c = text.data[*at];

        if (!quote && is_blank(c))
            return true;
        if (quote ? c == quote : c == '\'' || c == '"') {
            quote = quote ? 0 : c;
            continue;
        }
        if (c == '\\' && quote != '\'' && *at + 1 < text.len &&
            (!quote || strchr("\"\\$`", text.data[*at + 1])))
            c = text.data[++*at];
        buf_byte(out, c);
    }
    return !quote;
}

uint32_t compose_words(struct arena *mem, struct bytes text, struct bytes *ret, uint32_t max)
{
    uint32_t n = 0;

    for (size_t at = 0; at < text.len;) {
        struct buf word = {0};

        if (is_blank(text.data[at])) {
            at++;
            continue;
        }
        bool whole = n < max && take_word(text, &at, &word);

        if (whole)
            ret[n++] = arena_bytes(mem, buf_bytes(&word));
        buf_deinit(&word);
        if (!whole)
            return UINT32_MAX;
    }
    return n;
}

/* ---- files of variables ---- */

static struct bytes trim(struct bytes text)
{
    while (text.len && is_blank(text.data[0]))
        text = from(text, 1);
    while (text.len && is_blank(text.data[text.len - 1]))
        text.len--;
    return text;
}

/* Without its quotes, and what stands behind them or a " #". */
static struct bytes read_value(struct compose_text *t, struct bytes value)
{
    uint8_t quote = value.len ? value.data[0] : 0;
    struct buf why = {0};

    if (quote == '\'' || quote == '"') {
        const uint8_t *end = memchr(value.data + 1, quote, value.len - 1);

        value = bytes_of(value.data + 1, end ? (size_t)(end - value.data) - 1 : value.len - 1);
    } else {
        for (size_t i = 1; i < value.len; i++) {
            if (value.data[i] == '#' && is_blank(value.data[i - 1]))
                value = trim(bytes_of(value.data, i));
        }
    }
    if (quote != '\'')
        (void)compose_interpolate(t, value, &value, &why); /* as far as it can be */
    buf_deinit(&why);
    return value;
}

bool compose_env_line(struct compose_text *t, struct bytes *text, struct pair *ret)
{
    static const char export[] = "export ";

    while (text->len) {
        const uint8_t *end = memchr(text->data, '\n', text->len);
        size_t len = end ? (size_t)(end - text->data) : text->len;
        struct bytes line = trim(bytes_of(text->data, len));

        *text = from(*text, len + 1);
        if (bytes_starts(line, bytes_str(export)))
            line = trim(from(line, strlen(export)));
        size_t name = name_len(line);
        struct bytes rest = trim(from(line, name));

        if (!name || !rest.len || rest.data[0] != '=')
            continue; /* a comment, or a name alone */
        ret->key = arena_bytes(t->mem, bytes_of(line.data, name));
        ret->value = read_value(t, trim(from(rest, 1)));
        return true;
    }
    return false;
}

/* ---- names and numbers ---- */

struct bytes compose_name(struct arena *mem, struct bytes name)
{
    struct buf out = {0};

    for (size_t i = 0; i < name.len && out.len < 63; i++) {
        uint8_t c = name.data[i];

        if (c >= 'A' && c <= 'Z')
            c = (uint8_t)(c + 'a' - 'A');
        if ((c >= 'a' && c <= 'z') || is_digit(c))
            buf_byte(&out, c);
        else if (out.len)
            buf_byte(&out, '-');
    }
    while (out.len && out.data[out.len - 1] == '-')
        out.len--;
    struct bytes ret = arena_bytes(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

bool compose_size(struct bytes text, uint64_t *ret)
{
    static const char units[] = "bkmgt";
    size_t at = 0;

    *ret = 0;
    for (; at < text.len && is_digit(text.data[at]) && *ret < UINT64_MAX / 100; at++)
        *ret = *ret * 10 + (uint64_t)(text.data[at] - '0');
    if (!at || at == text.len)
        return at != 0;
    uint64_t fraction = 0, of = 1; /* 1.5g */

    for (at += text.data[at] == '.'; at < text.len && is_digit(text.data[at]) && of < 1000;
         at++, of *= 10)
        fraction = fraction * 10 + (uint64_t)(text.data[at] - '0');
    if (at == text.len || (of > 1 && !memchr(text.data, '.', at)))
        return false;
    const char *unit = strchr(units, text.data[at] | 0x20);
    bool in_bytes = at + 2 == text.len && (text.data[at + 1] | 0x20) == 'b';

    if (!unit || !*unit || (at + 1 != text.len && !in_bytes))
        return false;
    for (long step = unit - units; step > 0; step--) {
        if (*ret > UINT64_MAX / 1024)
            return false;
        *ret *= 1024;
        fraction *= 1024;
    }
    *ret += fraction / of;
    return true;
}
