#include "formats/compose/toml.h"

#include "formats/compose/scalars.h"
#include "formats/spec/encoding.h"
#include "lib/base/ascii.h"

#include <string.h>

#define BARE_KEY "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"
#define DIGITS   "0123456789"

struct parser {
    struct compose_context *c;
    const char *at;
    const char *counted; /* `position` is that of this character */
    struct compose_at position;
};

/* A table, and the number of tables and arrays around it. */
struct place {
    struct tree *table;
    uint32_t depth;
};

static struct compose_at locate(struct parser *p)
{
    for (; p->counted < p->at; p->counted++) {
        if (*p->counted == '\n')
            p->position.at = (struct spec_at){p->position.at.line + 1, 1};
        else if ((*p->counted & 0xc0) != 0x80)
            p->position.at.column++;
    }
    return p->position;
}

static bool fail_with(struct parser *p, const char *message)
{
    compose_error(p->c, locate(p), "invalid TOML: %s", message);
    return false;
}

static bool take_token(struct parser *p, const char *token)
{
    if (strncmp(p->at, token, strlen(token)) != 0)
        return false;
    p->at += strlen(token);
    return true;
}

static void skip_blanks(struct parser *p)
{
    p->at += strspn(p->at, " \t");
}

/* Skips white space, line ends and comments. */
static void skip_gaps(struct parser *p)
{
    while (*(p->at += strspn(p->at, " \t\r\n")) == '#')
        p->at += strcspn(p->at, "\n");
}

/* ---- strings ---- */

static bool read_code_point(struct parser *p, unsigned digits, struct buf *out)
{
    uint32_t code = 0;

    for (; digits && ascii_hex_value((uint8_t)*p->at) >= 0; digits--)
        code = code << 4 | (uint32_t)ascii_hex_value((uint8_t)*p->at++);
    if (digits || !code || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return fail_with(p, "the escape is no Unicode character, or is NUL");
    encoding_put_utf8(out, code);
    return true;
}

/* Reads what follows a backslash. */
static bool read_escape(struct parser *p, bool is_multiline, struct buf *out)
{
    static const char letters[] = "btnfr\"\\", values[] = "\b\t\n\f\r\"\\";
    const char *letter = *p->at ? strchr(letters, *p->at) : NULL;

    if (letter) {
        buf_byte(out, (uint8_t)values[letter - letters]);
        p->at++;
        return true;
    }
    if (take_token(p, "u"))
        return read_code_point(p, 4, out);
    if (take_token(p, "U"))
        return read_code_point(p, 8, out);
    if (!is_multiline || p->at[strspn(p->at, " \t\r")] != '\n')
        return fail_with(p, "unknown escape: double the backslash, or use single quotes");
    p->at += strspn(p->at, " \t\r\n");
    return true;
}

/* One or two quotes may directly precede the three that end the string. */
static bool take_end_quote(struct parser *p, char quote, bool is_multiline)
{
    size_t run = 0, needed = is_multiline ? 3 : 1;

    while (run <= 3 && p->at[run] == quote)
        run++;
    if (is_multiline ? run != needed : run < needed)
        return false;
    p->at += needed;
    return true;
}

/* p->at is at the first quote. Returns NULL after an error. */
static const char *read_string(struct parser *p)
{
    char quote = *p->at;
    bool is_multiline = take_token(p, quote == '"' ? "\"\"\"" : "'''"), ok = true;
    struct buf text = {0};

    if (!is_multiline)
        p->at++;
    else if (!take_token(p, "\n"))
        (void)take_token(p, "\r\n");
    while (ok && !take_end_quote(p, quote, is_multiline)) {
        if (!*p->at || (!is_multiline && *p->at == '\n'))
            ok = fail_with(p, "the string has no closing quote");
        else if (quote == '"' && take_token(p, "\\"))
            ok = read_escape(p, is_multiline, &text);
        else if (is_multiline && take_token(p, "\r\n"))
            buf_byte(&text, '\n');
        else
            buf_byte(&text, (uint8_t)*p->at++);
    }
    const char *ret = ok ? arena_str(p->c->mem, buf_bytes(&text)) : NULL;

    buf_deinit(&text);
    return ret;
}

/* ---- keys ---- */

static const char *read_key_part(struct parser *p)
{
    skip_blanks(p);
    if (*p->at == '"' || *p->at == '\'')
        return read_string(p);
    size_t len = strspn(p->at, BARE_KEY);

    if (!len) {
        fail_with(p, "expected a key");
        return NULL;
    }
    p->at += len;
    return arena_str(p->c->mem, bytes_of(p->at - len, len));
}

static bool check_limits(struct parser *p, uint32_t depth)
{
    return !p->c->exhausted &&
           (depth <= COMPOSE_MAX_DEPTH || fail_with(p, "it is nested too deeply"));
}

static struct tree *add_member(struct parser *p, struct tree *table, const char *key,
                               struct tree *value)
{
    value->key_at = value->at;
    return tree_set(p->c, table, key, value);
}

/* An array of tables stands for its last table. */
static bool enter_table(struct parser *p, struct place *place, const char *key)
{
    struct tree *next = tree_get(place->table, key);

    if (!next)
        next = add_member(p, place->table, key, tree_new(p->c, TREE_MAP, locate(p)));
    if (next->kind == TREE_LIST && next->count) {
        next = next->items[next->count - 1];
        place->depth++;
    }
    place->table = next;
    return next->kind == TREE_MAP ? check_limits(p, ++place->depth)
                                  : fail_with(p, "the key already has a value that is no table");
}

/* Moves *place along all parts of a dotted key but the last, and returns that. NULL after an error. */
static const char *read_key(struct parser *p, struct place *place)
{
    for (;;) {
        const char *part = read_key_part(p);

        skip_blanks(p);
        if (!part || !take_token(p, "."))
            return part;
        if (!enter_table(p, place, part))
            return NULL;
    }
}

/* ---- values ---- */

static struct tree *read_value(struct parser *p, uint32_t depth);

static bool read_pair(struct parser *p, struct place place)
{
    const char *key = read_key(p, &place);

    if (!key)
        return false;
    if (tree_get(place.table, key))
        return fail_with(p, "the key is set twice");
    if (!take_token(p, "="))
        return fail_with(p, "expected = after the key");
    skip_blanks(p);
    struct tree *value = read_value(p, place.depth + 1);

    return value && add_member(p, place.table, key, value);
}

static bool read_item(struct parser *p, struct tree *array, uint32_t depth)
{
    struct tree *item = read_value(p, depth + 1);

    if (item)
        tree_append(p->c, array, item);
    return item != NULL;
}

/* Reads an array or an inline table, after its opening bracket. */
static struct tree *read_members(struct parser *p, struct tree *node, uint32_t depth)
{
    const char *end = node->kind == TREE_LIST ? "]" : "}";

    for (skip_gaps(p); !take_token(p, end); skip_gaps(p)) {
        if (node->kind == TREE_LIST ? !read_item(p, node, depth)
                                    : !read_pair(p, (struct place){node, depth}))
            return NULL;
        skip_gaps(p);
        if (!take_token(p, ",") && *p->at != *end) {
            fail_with(p, "expected a comma or the closing bracket");
            return NULL;
        }
    }
    return node;
}

/* Reads a boolean, a number or a date, in which a space may precede the time. */
static struct tree *read_word(struct parser *p, struct compose_at at)
{
    size_t len = strspn(p->at, BARE_KEY "+.:");
    int64_t number;

    if (len == strlen("2000-01-01") && p->at[4] == '-' && p->at[len] == ' ' &&
        ascii_is_digit((uint8_t)p->at[len + 1]))
        len += 1 + strspn(p->at + len + 1, BARE_KEY "+.:");
    const char *word = arena_str(p->c->mem, bytes_of(p->at, len)),
               *digits = word + (*word == '+' || *word == '-');
    bool is_bool = strcmp(word, "true") == 0 || strcmp(word, "false") == 0;

    if (!is_bool && !strspn(digits, DIGITS) && strcmp(digits, "inf") != 0 &&
        strcmp(digits, "nan") != 0) {
        fail_with(p, "expected a value; text needs quotes");
        return NULL;
    }
    p->at += len;
    if (!is_bool && scalars_parse_int(word, &number))
        return tree_scalar(p->c, TREE_INT, arena_printf(p->c->mem, "%lld", (long long)number), at);
    return tree_scalar(p->c, is_bool ? TREE_BOOL : TREE_TEXT, word, at);
}

static struct tree *read_value(struct parser *p, uint32_t depth)
{
    struct compose_at at = locate(p);

    if (!check_limits(p, depth))
        return NULL;
    if (take_token(p, "["))
        return read_members(p, tree_new(p->c, TREE_LIST, at), depth);
    if (take_token(p, "{"))
        return read_members(p, tree_new(p->c, TREE_MAP, at), depth);
    if (*p->at != '"' && *p->at != '\'')
        return read_word(p, at);
    const char *text = read_string(p);

    return text ? tree_scalar(p->c, TREE_TEXT, text, at) : NULL;
}

/* ---- the document ---- */

/* Reads [KEY] or [[KEY]] after its first bracket, and moves *place there. */
static bool read_header(struct parser *p, struct place *place)
{
    bool is_array = take_token(p, "[");
    const char *key = read_key(p, place);

    if (!key)
        return false;
    if (!take_token(p, is_array ? "]]" : "]"))
        return fail_with(p, "expected the closing bracket");
    struct tree *array = tree_get(place->table, key);

    if (array && is_array != (array->kind == TREE_LIST))
        return fail_with(p, "the key already has another kind of value");
    if (is_array && !array)
        array = add_member(p, place->table, key, tree_new(p->c, TREE_LIST, locate(p)));
    if (is_array)
        tree_append(p->c, array, tree_new(p->c, TREE_MAP, locate(p)));
    return enter_table(p, place, key);
}

static bool read_lines(struct parser *p, struct tree *root)
{
    struct place place = {root, 0};

    for (skip_gaps(p); *p->at; skip_gaps(p)) {
        bool is_header = take_token(p, "[");

        if (is_header)
            place = (struct place){root, 0};
        if (is_header ? !read_header(p, &place) : !read_pair(p, place))
            return false;
        skip_blanks(p);
        if (*p->at && !strchr("#\r\n", *p->at))
            return fail_with(p, "expected the end of the line");
    }
    return true;
}

struct tree *toml_parse(struct compose_context *c, const struct compose_source *source)
{
    const char *text = arena_str(c->mem, source->text);
    struct parser p = {c, text, text, {source, {1, 1}}};
    struct tree *root = tree_new(c, TREE_MAP, p.position);

    if (strlen(text) == source->text.len)
        return read_lines(&p, root) ? root : NULL;
    p.at += strlen(text);
    fail_with(&p, "the file has a NUL byte");
    return NULL;
}
