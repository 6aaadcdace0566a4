#include "formats/compose/dotenv.h"

#include "core/wire/text.h"

#include <ctype.h>
#include <string.h>

struct reader {
    struct compose_context *c;
    const struct compose_scope *scope;
    const char *p;
    struct compose_at at; /* of the assignment */
    uint32_t line;
    struct buf value;
};

static void skip_to_assignment(struct reader *r)
{
    for (;; r->p++) {
        if (*r->p == '#')
            r->p = strchrnul(r->p, '\n');
        if (!isspace((unsigned char)*r->p))
            break;
        r->line += *r->p == '\n';
    }
    r->at.at = (struct spec_at){r->line, 1};
    if (strncmp(r->p, "export", 6) == 0 && isblank((unsigned char)r->p[6]))
        r->p += 6 + strspn(r->p + 6, " \t");
}

/* Returns NULL after reporting an error. */
static const char *read_name(struct reader *r)
{
    const char *start = r->p;

    while (isalnum((unsigned char)*r->p) || (uint8_t)*r->p >= 0x80 ||
           (*r->p && strchr("_.-[]", *r->p)))
        r->p++;
    struct bytes name = bytes_of(start, (size_t)(r->p - start));

    r->p += strspn(r->p, " \t");
    if (name.len && strchr("=:\n", *r->p) && wire_text_ok(name))
        return arena_str(r->c->mem, name);
    compose_error(r->c, r->at,
                  "expected NAME=VALUE; a name consists of letters, digits, `_`, `.` and `-`");
    return NULL;
}

/* r->p is at the backslash, and is left at the last character of the escape. */
static void read_escape(struct reader *r)
{
    static const char letters[] = "abfnrtv\"\\", meanings[] = "\a\b\f\n\r\t\v\"\\";
    const char *p = r->p, *letter = strchr(letters, p[1]);

    if (letter) {
        buf_byte(&r->value, (uint8_t)meanings[letter - letters]);
    } else if (p[1] == '$') {
        buf_str(&r->value, "$$");
    } else if (p[1] == '0' && strchr("01", p[2]) && p[2] && strspn(p + 3, "01234567") >= 2 &&
               strncmp(p + 2, "000", 3) != 0) {
        buf_byte(&r->value, (uint8_t)((p[2] - '0') * 64 + (p[3] - '0') * 8 + p[4] - '0'));
        r->p += 3;
    } else {
        buf_append(&r->value, p, 2);
    }
    r->p++;
}

static bool read_quoted(struct reader *r, char quote)
{
    for (r->p++; *r->p != quote; r->p++) {
        if (!*r->p) {
            compose_error(r->c, r->at, "the quote is not closed");
            return false;
        }
        if (*r->p != '\\' || !r->p[1])
            buf_byte(&r->value, (uint8_t)*r->p);
        else if (quote == '"')
            read_escape(r);
        else if (*++r->p == quote)
            buf_byte(&r->value, (uint8_t)quote);
        else
            buf_append(&r->value, r->p - 1, 2);
        r->line += *r->p == '\n';
    }
    r->p++;
    return true;
}

static void read_unquoted(struct reader *r, bool raw)
{
    size_t line = strcspn(r->p, "\n");
    const char *comment = raw ? NULL : memmem(r->p, line, " #", 2);
    size_t len = comment ? (size_t)(comment - r->p) : line;

    while (!raw && len && isspace((unsigned char)r->p[len - 1]))
        len--;
    buf_append(&r->value, r->p, len);
    r->p += line;
}

/* r->p is at the separator. Returns NULL after reporting an error. */
static const char *read_value(struct reader *r, bool raw)
{
    r->p += 1 + (raw ? 0 : strspn(r->p + 1, " \t"));
    char quote = (char)(!raw && (*r->p == '"' || *r->p == '\'') ? *r->p : 0);

    buf_reset(&r->value);
    if (!quote)
        read_unquoted(r, raw);
    else if (!read_quoted(r, quote))
        return NULL;
    if (!wire_text_ok(buf_bytes(&r->value))) {
        compose_error(r->c, r->at, "the value is not UTF-8: save the file as UTF-8");
        return NULL;
    }
    const char *value = arena_str(r->c->mem, buf_bytes(&r->value));

    return raw || quote == '\'' ? value : interpolate_text(r->c, r->scope, value, r->at);
}

static const char *without_carriage_returns(struct arena *mem, struct bytes text)
{
    char *plain = arena_alloc(mem, text.len + 1);

    for (size_t i = 0, len = 0; i < text.len; i++) {
        if (text.data[i] != '\r' || (i + 1 < text.len && text.data[i + 1] != '\n'))
            plain[len++] = (char)text.data[i];
    }
    return plain;
}

/* A copy of the chain of scopes with `last` at its end. */
static const struct compose_scope *
append_scope(struct arena *mem, const struct compose_scope *scope, const struct tree *last)
{
    struct compose_scope *copy = arena_alloc(mem, sizeof(*copy));

    *copy = scope ? *scope : (struct compose_scope){.values = last};
    if (scope)
        copy->next = append_scope(mem, scope->next, last);
    return copy;
}

void dotenv_read(struct compose_context *c, const char *path, struct bytes text, bool raw,
                 const struct compose_scope *scope, struct tree *into)
{
    struct compose_source *source = arena_alloc(c->mem, sizeof(*source));
    struct reader r = {
        .c = c, .scope = append_scope(c->mem, scope, into), .at.source = source, .line = 1};

    source->path = path;
    if (text.len && memchr(text.data, 0, text.len)) {
        compose_error(c, r.at, "the file contains NUL bytes: save it as UTF-8 text");
        return;
    }
    r.p = without_carriage_returns(c->mem, text);
    for (skip_to_assignment(&r); *r.p && !c->exhausted; skip_to_assignment(&r)) {
        const char *name = read_name(&r);
        bool assigned = *r.p == '=' || *r.p == ':';

        if (!name)
            break;
        const char *value = assigned ? read_value(&r, raw) : interpolate_lookup(scope, name);

        if (value)
            tree_set(c, into, name, tree_scalar(c, TREE_TEXT, value, r.at));
        else if (assigned)
            break;
        else if (scope && scope->is_strict)
            compose_error(c, r.at, "this line has no value: write NAME=VALUE");
    }
    buf_deinit(&r.value);
}

void dotenv_read_alone(struct compose_context *c, const char *path, struct bytes text,
                       struct tree *into)
{
    /* Compose takes such a file for one line, and a stored secret would never show that mistake. */
    if (text.len && memchr(text.data, '\r', text.len) && !memchr(text.data, '\n', text.len)) {
        compose_error(c, (struct compose_at){0}, "%s has CR line endings: save it with LF or CRLF",
                      path);
        return;
    }
    dotenv_read(c, path, text, /* raw= */ false, &(struct compose_scope){.is_strict = true}, into);
}
