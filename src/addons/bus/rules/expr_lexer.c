/* Tokenizes an expression, in the same way as Consul's filters (src/api/consul/filter.c). */
#include "addons/bus/rules/expr_lexer.h"

#include "lib/base/ascii.h"
#include "lib/base/bracket.h"

#include <string.h>

int lexer_error_at(struct parser *p, size_t at, const char *why)
{
    if (!p->error->why)
        *p->error = (struct expr_error){at, why};
    return 1;
}

int lexer_error(struct parser *p, const char *why)
{
    return lexer_error_at(p, p->token.at, why);
}

/* ---- tokens ---- */

static bool is_letter(uint8_t c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static bool is_word_char(uint8_t c)
{
    return is_letter(c) || ascii_is_digit(c) || c == '_' || c == '@' || c >= 0x80;
}

static struct bytes slice_text(const struct parser *p, size_t from, size_t end)
{
    return bytes_of(p->text.data + from, end - from);
}

static size_t word_end(const struct parser *p, size_t from)
{
    size_t at = from, before;

    do {
        before = at;
        if (at > from && at + 1 < p->text.len && p->text.data[at] == '.' &&
            is_word_char(p->text.data[at + 1]))
            at++;
        while (at < p->text.len && is_word_char(p->text.data[at]))
            at++;
        at = bracket_end(p->text, at);
    } while (at != before);
    return at;
}

/* A number may have a decimal point, an exponent or a unit. */
static size_t number_end(const struct parser *p, size_t at)
{
    const uint8_t *s = p->text.data;

    for (; at < p->text.len && (is_letter(s[at]) || ascii_is_digit(s[at]) || s[at] == '.'); at++) {
        if ((s[at] | 0x20) == 'e' && at + 1 < p->text.len && (s[at + 1] == '-' || s[at + 1] == '+'))
            at++;
    }
    return at;
}

static struct bytes unescape_string(struct parser *p, struct bytes in)
{
    uint8_t *out = arena_alloc(p->scope->mem, in.len + 1);
    size_t n = 0;

    for (size_t i = 0; i < in.len; i++) {
        i += in.data[i] == '\\' && i + 1 < in.len;
        out[n++] = in.data[i];
    }
    return bytes_of(out, n);
}

static void read_quoted(struct parser *p)
{
    uint8_t quote = p->text.data[p->at];
    size_t from = p->at + 1, end = from;

    while (end < p->text.len && p->text.data[end] != quote)
        end += p->text.data[end] == '\\' && quote != '`' ? 2 : 1;
    if (end >= p->text.len) {
        lexer_error(p, "this quote is not closed");
        return;
    }
    p->token.kind = TOKEN_QUOTED;
    p->token.text =
        quote == '`' ? slice_text(p, from, end) : unescape_string(p, slice_text(p, from, end));
    p->at = end + 1;
}

static void read_symbol(struct parser *p)
{
    static const char *const symbols[] = {"==", "!=", "<=", ">=", "<", ">", "(", ")", "[",
                                          "]",  ",",  "+",  "-",  "*", "/", "%", NULL};
    struct bytes rest = slice_text(p, p->at, p->text.len);

    for (size_t i = 0; symbols[i]; i++) {
        if (!bytes_starts(rest, bytes_str(symbols[i])))
            continue;
        p->token.kind = TOKEN_SYMBOL;
        p->token.text = bytes_str(symbols[i]);
        p->at += p->token.text.len;
        return;
    }
    if (rest.data[0] == '=')
        lexer_error(p, "write == to test for equality");
    else if (rest.data[0] == '&' || rest.data[0] == '|' || rest.data[0] == '!')
        lexer_error(p, "write and, or, not");
    else
        lexer_error(p, "unexpected character: strings must be in \"quotes\"");
}

void lexer_next(struct parser *p)
{
    while (p->at < p->text.len && char_in(p->text.data[p->at], " \t\n\r"))
        p->at++;
    size_t from = p->at;

    p->token = (struct token){.kind = TOKEN_BAD, .at = from};
    if (from == p->text.len) {
        p->token.kind = TOKEN_END;
    } else if (char_in(p->text.data[from], "\"'`")) {
        read_quoted(p);
    } else if (ascii_is_digit(p->text.data[from])) {
        p->at = number_end(p, from);
        p->token = (struct token){TOKEN_NUMBER, slice_text(p, from, p->at), from};
    } else if (word_end(p, from) > from) {
        p->at = word_end(p, from);
        p->token = (struct token){TOKEN_WORD, slice_text(p, from, p->at), from};
    } else {
        read_symbol(p);
    }
}

bool lexer_is(const struct parser *p, const char *text)
{
    bool either = p->token.kind == TOKEN_WORD || p->token.kind == TOKEN_SYMBOL;

    return either && bytes_equal_str(p->token.text, text);
}

bool lexer_accept(struct parser *p, const char *text)
{
    bool matches = lexer_is(p, text);

    if (matches)
        lexer_next(p);
    return matches;
}
