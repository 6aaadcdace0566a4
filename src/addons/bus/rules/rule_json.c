#include "addons/bus/rules/rule_json.h"

#include "lib/base/ascii.h"

#include <string.h>

#define INVALID SIZE_MAX /* Returned instead of an offset for invalid input. */

/* ---- scanners: each returns the offset after its element ---- */

static size_t skip_space(struct bytes t, size_t at)
{
    while (at < t.len &&
           (t.data[at] == ' ' || t.data[at] == '\n' || t.data[at] == '\t' || t.data[at] == '\r'))
        at++;
    return at;
}

static size_t escape_end(struct bytes t, size_t at) /* `at` follows the backslash. */
{
    if (at >= t.len || !char_in(t.data[at], "\"\\/bfnrtu"))
        return INVALID;
    if (t.data[at] != 'u')
        return at + 1;
    for (size_t i = 1; i <= 4; i++) {
        if (at + i >= t.len || ascii_hex_value(t.data[at + i]) < 0)
            return INVALID;
    }
    return at + 5;
}

static size_t string_end(struct bytes t, size_t at, bool *escaped) /* `at` is the opening quote. */
{
    *escaped = false;
    for (at++; at < t.len; at++) {
        uint8_t c = t.data[at];

        if (c == '"')
            return at + 1;
        if (c < ' ')
            return INVALID;
        if (c != '\\')
            continue;
        *escaped = true;
        at = escape_end(t, at + 1);
        if (at == INVALID)
            return INVALID;
        at--;
    }
    return INVALID;
}

static size_t skip_digits(struct bytes t, size_t at)
{
    while (at < t.len && t.data[at] >= '0' && t.data[at] <= '9')
        at++;
    return at;
}

static size_t number_end(struct bytes t, size_t at)
{
    at += t.data[at] == '-';
    size_t from = at;

    at = skip_digits(t, at);
    if (at == from || (t.data[from] == '0' && at > from + 1))
        return INVALID;
    if (at < t.len && t.data[at] == '.') {
        from = at + 1;
        at = skip_digits(t, from);
        if (at == from)
            return INVALID;
    }
    if (at < t.len && (t.data[at] | 0x20) == 'e') {
        at++;
        at += at < t.len && (t.data[at] == '+' || t.data[at] == '-');
        from = at;
        at = skip_digits(t, from);
        if (at == from)
            return INVALID;
    }
    return at;
}

static size_t word_end(struct bytes t, size_t at, const char *word)
{
    struct bytes rest = bytes_of(t.data + at, t.len - at), w = bytes_str(word);

    return bytes_starts(rest, w) ? at + w.len : INVALID;
}

static size_t scalar_end(struct bytes t, size_t at)
{
    bool escaped;

    if (at >= t.len)
        return INVALID;
    switch (t.data[at]) {
    case '"':
        return string_end(t, at, &escaped);
    case 't':
        return word_end(t, at, "true");
    case 'f':
        return word_end(t, at, "false");
    case 'n':
        return word_end(t, at, "null");
    default:
        return number_end(t, at);
    }
}

/* Scans `"name":` and the whitespace after it. */
static size_t name_end(struct bytes t, size_t at, struct bytes *name, bool *escaped)
{
    if (at >= t.len || t.data[at] != '"')
        return INVALID;
    size_t end = string_end(t, at, escaped);

    if (end == INVALID)
        return INVALID;
    *name = bytes_of(t.data + at + 1, end - at - 2);
    at = skip_space(t, end);
    return at < t.len && t.data[at] == ':' ? skip_space(t, at + 1) : INVALID;
}

/* Scans any value without recursion. One bit per nesting level distinguishes objects from lists. */
static size_t value_end(struct bytes t, size_t at)
{
    uint64_t objects = 0;
    unsigned depth = 0;
    struct bytes name;
    bool escaped;

    for (;;) {
        if (at < t.len && (t.data[at] == '[' || t.data[at] == '{')) {
            bool object = t.data[at] == '{';

            if (++depth > JSON_DEPTH_MAX)
                return INVALID;
            objects = objects << 1 | object;
            at = skip_space(t, at + 1);
            if (at >= t.len || t.data[at] != (object ? '}' : ']')) {
                at = object ? name_end(t, at, &name, &escaped) : at;
                if (at == INVALID)
                    return INVALID;
                continue;
            }
        } else {
            at = scalar_end(t, at);
            if (at == INVALID || !depth)
                return at;
            at = skip_space(t, at);
        }
        while (at < t.len && t.data[at] == (objects & 1 ? '}' : ']')) {
            objects >>= 1;
            if (--depth == 0)
                return at + 1;
            at = skip_space(t, at + 1);
        }
        if (at >= t.len || t.data[at] != ',')
            return INVALID;
        at = skip_space(t, at + 1);
        at = objects & 1 ? name_end(t, at, &name, &escaped) : at;
        if (at == INVALID)
            return INVALID;
    }
}

/* ---- values ---- */

static uint32_t read_hex4(const uint8_t *s)
{
    uint32_t n = 0;

    for (int i = 0; i < 4; i++)
        n = n << 4 | (s[i] <= '9' ? s[i] - (uint32_t)'0' : (s[i] | 0x20u) - 'a' + 10);
    return n;
}

static size_t put_utf8(uint8_t *out, uint32_t c)
{
    if (c < 0x80) {
        out[0] = (uint8_t)c;
        return 1;
    }
    size_t n = c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

    for (size_t i = n - 1; i; i--, c >>= 6)
        out[i] = (uint8_t)(0x80 | (c & 0x3f));
    out[0] = (uint8_t)((0xf00u >> n & 0xf0) | c);
    return n;
}

/* An unpaired surrogate is preserved: see value_write(). */
static size_t unescape_u(uint8_t *out, size_t *n, const uint8_t *s, size_t left)
{
    uint32_t c = read_hex4(s);
    size_t used = 4;

    if (c >= 0xd800 && c < 0xdc00 && left >= 10 && s[4] == '\\' && s[5] == 'u') {
        uint32_t low = read_hex4(s + 6);

        if (low >= 0xdc00 && low < 0xe000) {
            c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
            used = 10;
        }
    }
    *n += put_utf8(out + *n, c);
    return used;
}

static struct bytes unescape_string(struct bytes in, struct arena *mem)
{
    static const char from[] = "bfnrt", to[] = "\b\f\n\r\t";
    uint8_t *out = arena_alloc(mem, in.len + 1);
    size_t n = 0;

    for (size_t i = 0; i < in.len; i++) {
        if (in.data[i] != '\\') {
            out[n++] = in.data[i];
            continue;
        }
        uint8_t c = in.data[++i];
        const char *plain = memchr(from, c, sizeof(from) - 1);

        if (c == 'u')
            i += unescape_u(out, &n, in.data + i + 1, in.len - i - 1);
        else
            out[n++] = plain ? (uint8_t)to[plain - from] : c;
    }
    return bytes_of(out, n);
}

/* `t` must be well formed. */
static struct value make_value(struct bytes t, struct arena *mem)
{
    struct value ret = {0};

    switch (t.data[0]) {
    case '"':
        ret = value_text(bytes_of(t.data + 1, t.len - 2));
        if (memchr(ret.text.data, '\\', ret.text.len))
            ret.text = unescape_string(ret.text, mem);
        break;
    case 't':
    case 'f':
        ret = value_bool(t.data[0] == 't');
        break;
    case 'n':
        break;
    case '[':
    case '{':
        ret = (struct value){.kind = t.data[0] == '[' ? VALUE_LIST : VALUE_OBJECT, .text = t};
        break;
    default:
        ret = value_json_number(t);
    }
    return ret;
}

size_t json_parse_value(struct value *ret, struct bytes text, struct arena *mem)
{
    size_t from = skip_space(text, 0), end = value_end(text, from);

    *ret = (struct value){0};
    if (end == INVALID)
        return 0;
    *ret = make_value(bytes_of(text.data + from, end - from), mem);
    return skip_space(text, end);
}

bool json_next_raw(struct bytes text, size_t *at, struct bytes *name, struct bytes *raw,
                   struct arena *mem)
{
    bool object = text.data[0] == '{', escaped = false;
    size_t from = skip_space(text, *at ? *at : 1);

    if (text.data[from] == ',')
        from = skip_space(text, from + 1);
    if (text.data[from] == '}' || text.data[from] == ']')
        return false;
    *name = (struct bytes){0};
    if (object)
        from = name_end(text, from, name, &escaped);
    if (escaped)
        *name = unescape_string(*name, mem);
    *at = value_end(text, from);
    *raw = bytes_of(text.data + from, *at - from);
    return true;
}

bool json_next(struct bytes text, size_t *at, struct bytes *name, struct value *ret,
               struct arena *mem)
{
    struct bytes raw;

    if (!json_next_raw(text, at, name, &raw, mem))
        return false;
    *ret = make_value(raw, mem);
    return true;
}

/* ---- fields ---- */

struct picker {
    struct value *values;
    const struct json_field *fields;
    struct arena *mem;
};

/* Returns the subset of the bit mask `wanted` whose paths have `name` at this depth. */
static uint64_t match_fields(const struct picker *p, uint64_t wanted, unsigned depth,
                             struct bytes name)
{
    uint64_t ret = 0;

    for (uint64_t left = wanted; left; left &= left - 1) {
        int i = __builtin_ctzll(left);

        if (depth < p->fields[i].names_n && bytes_equal(p->fields[i].names[depth], name))
            ret |= UINT64_C(1) << i;
    }
    return ret;
}

static void pick_in_container(const struct picker *p, uint64_t wanted, unsigned depth,
                              struct bytes text);

static void pick_one(const struct picker *p, uint64_t wanted, unsigned depth, const struct value *v)
{
    uint64_t inner = 0;

    for (uint64_t left = wanted; left; left &= left - 1) {
        int i = __builtin_ctzll(left);

        p->values[i] = p->fields[i].names_n == depth ? *v : (struct value){0};
        inner |= (uint64_t)(p->fields[i].names_n > depth) << i;
    }
    if (inner && (v->kind == VALUE_OBJECT || v->kind == VALUE_LIST))
        pick_in_container(p, inner, depth, v->text);
}

/* Descends into a validated object or list. Each byte is rescanned at most JSON_NAMES_MAX times. */
static void pick_in_container(const struct picker *p, uint64_t wanted, unsigned depth,
                              struct bytes text)
{
    struct bytes name;
    struct value v;
    char number[24];
    size_t at = 0;

    for (uint64_t i = 0; json_next(text, &at, &name, &v, p->mem); i++) {
        if (text.data[0] == '[') {
            size_t n = sizeof(number);
            uint64_t rest = i;

            do
                number[--n] = (char)('0' + rest % 10);
            while (rest /= 10);
            name = bytes_of(number + n, sizeof(number) - n);
        }
        uint64_t matched = match_fields(p, wanted, depth, name);

        if (matched)
            pick_one(p, matched, depth + 1, &v);
    }
}

/* Scans the top-level object once, and converts only the wanted members to values. */
static size_t pick_members(const struct picker *p, uint64_t wanted, struct bytes t, size_t at)
{
    struct bytes name;
    bool escaped;

    at = skip_space(t, at + 1);
    if (at < t.len && t.data[at] == '}')
        return at + 1;
    for (;;) {
        at = name_end(t, at, &name, &escaped);
        size_t end = at == INVALID ? INVALID : value_end(t, at);

        if (end == INVALID)
            return INVALID;
        uint64_t matched =
            match_fields(p, wanted, 0, escaped ? unescape_string(name, p->mem) : name);

        if (matched) {
            struct value v = make_value(bytes_of(t.data + at, end - at), p->mem);

            pick_one(p, matched, 1, &v);
        }
        at = skip_space(t, end);
        if (at < t.len && t.data[at] == '}')
            return at + 1;
        if (at >= t.len || t.data[at] != ',')
            return INVALID;
        at = skip_space(t, at + 1);
    }
}

bool json_pick_fields(struct value *values, const struct json_field *fields, size_t n,
                      struct bytes text, struct arena *mem)
{
    struct picker p = {values, fields, mem};
    size_t at = skip_space(text, 0);
    uint64_t wanted = 0;

    memset(values, 0, n * sizeof(*values));
    for (size_t i = 0; i < n; i++)
        wanted |= (uint64_t)(fields[i].names_n > 0) << i;
    if (at < text.len && text.data[at] == '{') {
        at = pick_members(&p, wanted, text, at);
    } else {
        size_t from = at;

        at = value_end(text, from);
        if (at != INVALID && text.data[from] == '[')
            pick_in_container(&p, wanted, 0, bytes_of(text.data + from, at - from));
    }
    if (at != INVALID && skip_space(text, at) == text.len)
        return true;
    memset(values, 0, n * sizeof(*values));
    return false;
}
