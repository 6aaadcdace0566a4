#include "api/consul/filter.h"

#include "api/http/target.h"
#include "lib/base/bracket.h"
#include "lib/regex/regex.h"

#include <ctype.h>
#include <string.h>

enum join { JOIN_TEST, JOIN_AND, JOIN_OR, JOIN_NOT };
enum test { TEST_EQUAL, TEST_IN, TEST_EMPTY, TEST_MATCHES };

struct filter {
    enum join join;
    const struct filter *a, *b; /* operands of `join` */
    enum test test;
    bool negated;
    enum filter_kind kind;
    struct bytes names[FILTER_NAMES_MAX];
    unsigned names_n;
    struct bytes value;
    const struct regex *pattern;
    bool *too_costly;
};

/* ---- tokens ---- */

enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_QUOTED, TOKEN_OPERATOR, TOKEN_BAD };

/* The text of a word includes its brackets. The text of a quoted string excludes the quotes. */
struct token {
    enum token_kind kind;
    struct bytes text;
};

struct parser {
    struct bytes text;
    size_t at;
    struct token token; /* lookahead */
    const struct filter_selector *selectors;
    struct arena *mem;
    unsigned tests, depth;
    bool *too_costly;
    const char *why;
};

static int fail_parse(struct parser *p, const char *why)
{
    if (!p->why)
        p->why = why;
    return 1;
}

static bool is_word_char(uint8_t c)
{
    return isalnum(c) || (c && strchr("_-./:*@", c)) || c >= 0x80;
}

/* Returns the offset of the closing quote, or SIZE_MAX. A backslash escapes the next character, except between
 * backticks. */
static size_t find_quote_end(const struct parser *p, size_t from)
{
    uint8_t quote = p->text.data[from];

    for (size_t i = from + 1; i < p->text.len; i++) {
        if (p->text.data[i] == quote)
            return i;
        i += p->text.data[i] == '\\' && quote == '"';
    }
    return SIZE_MAX;
}

static size_t find_word_end(const struct parser *p, size_t from)
{
    size_t at = from, before;

    do {
        before = at;
        while (at < p->text.len && is_word_char(p->text.data[at]))
            at++;
        at = bracket_end(p->text, at);
    } while (at != before);
    return at;
}

static struct bytes slice_text(const struct parser *p, size_t from, size_t end)
{
    return bytes_of(p->text.data + from, end - from);
}

static struct bytes remove_escapes(struct parser *p, struct bytes in)
{
    if (!in.len || !memchr(in.data, '\\', in.len))
        return in;
    uint8_t *out = arena_alloc(p->mem, in.len);
    size_t n = 0;

    for (size_t i = 0; i < in.len; i++) {
        i += in.data[i] == '\\' && i + 1 < in.len;
        out[n++] = in.data[i];
    }
    return bytes_of(out, n);
}

static void read_quoted(struct parser *p)
{
    size_t from = p->at, end = find_quote_end(p, from);

    p->token = (struct token){.kind = TOKEN_BAD};
    if (end == SIZE_MAX)
        return;
    struct bytes inside = slice_text(p, from + 1, end);

    p->token = (struct token){TOKEN_QUOTED,
                              p->text.data[from] == '"' ? remove_escapes(p, inside) : inside};
    p->at = end + 1;
}

static void read_operator(struct parser *p)
{
    uint8_t c = p->text.data[p->at];
    size_t len = c == '=' || c == '!' ? 2 : 1;

    p->token = (struct token){.kind = TOKEN_BAD};
    if (!strchr("=!()", c) || p->at + len > p->text.len ||
        (len == 2 && p->text.data[p->at + 1] != '='))
        return;
    p->token = (struct token){TOKEN_OPERATOR, slice_text(p, p->at, p->at + len)};
    p->at += len;
}

static void next_token(struct parser *p)
{
    while (p->at < p->text.len && isspace(p->text.data[p->at]))
        p->at++;
    size_t from = p->at;

    if (from == p->text.len) {
        p->token = (struct token){.kind = TOKEN_END};
    } else if (p->text.data[from] == '"' || p->text.data[from] == '`') {
        read_quoted(p);
    } else if (is_word_char(p->text.data[from])) {
        p->at = find_word_end(p, from);
        p->token = (struct token){TOKEN_WORD, slice_text(p, from, p->at)};
    } else {
        read_operator(p);
    }
}

static bool is_token(const struct parser *p, const char *text)
{
    bool unquoted = p->token.kind == TOKEN_WORD || p->token.kind == TOKEN_OPERATOR;

    return unquoted && bytes_equal_str(p->token.text, text);
}

static bool accept_token(struct parser *p, const char *text)
{
    bool found = is_token(p, text);

    if (found)
        next_token(p);
    return found;
}

/* ---- selectors ---- */

/* Splits a selector such as A.B["c.d"] into f->names. */
static int split_selector(struct parser *p, struct bytes word, struct filter *f)
{
    size_t at = 0;

    while (at < word.len) {
        size_t from = at;
        bool bracket = word.data[at] == '[';

        if (f->names_n == FILTER_NAMES_MAX)
            return fail_parse(p, "a selector has too many names");
        if (bracket) {
            for (at += 2; word.data[at] != '"';)
                at++;
            f->names[f->names_n++] = bytes_of(word.data + from + 2, at - from - 2);
            at += 2;
        } else {
            while (at < word.len && word.data[at] != '.' && word.data[at] != '[')
                at++;
            f->names[f->names_n++] = bytes_of(word.data + from, at - from);
        }
        at += at < word.len && word.data[at] == '.';
    }
    return 0;
}

static bool matches_selector(const struct filter *f, const char *path)
{
    for (unsigned i = 0; i < f->names_n; i++) {
        size_t len = strcspn(path, ".");
        struct bytes name = bytes_of(path, len);

        if (len == 0 || (!bytes_equal_str(name, "*") && !bytes_equal(name, f->names[i])))
            return false;
        path += len + (path[len] == '.');
    }
    return *path == '\0';
}

static int resolve_selector(struct parser *p, const struct token *t, struct filter *f)
{
    if (t->kind != TOKEN_WORD)
        return fail_parse(p,
                          "expected a comparison such as SELECTOR == VALUE or VALUE in SELECTOR");
    if (split_selector(p, t->text, f))
        return 1;
    for (const struct filter_selector *s = p->selectors; s->path; s++) {
        if (!matches_selector(f, s->path))
            continue;
        f->kind = s->kind;
        return 0;
    }
    return fail_parse(
        p, "unknown selector: use the field names of the response, such as Service.Meta.KEY");
}

/* ---- comparisons ---- */

static int check_kind(struct parser *p, const struct filter *f)
{
    bool collection = f->kind == FILTER_LIST || f->kind == FILTER_MAP;

    if (f->test == TEST_MATCHES && f->kind != FILTER_TEXT)
        return fail_parse(p, "only strings can be matched");
    if (f->test == TEST_EQUAL && collection)
        return fail_parse(p, "lists and maps do not support == and !=: use VALUE in SELECTOR");
    if (f->test != TEST_EQUAL && !collection && f->kind != FILTER_TEXT)
        return fail_parse(p, "numbers and booleans support only == and !=");
    return 0;
}

static int parse_value(struct parser *p, struct filter *f)
{
    if (p->token.kind != TOKEN_WORD && p->token.kind != TOKEN_QUOTED)
        return fail_parse(p, "a value is missing");
    f->value = p->token.text;
    next_token(p);
    return 0;
}

/* Parses the rest of VALUE in SELECTOR, after `in`. */
static int parse_in(struct parser *p, const struct token *value, struct filter *f)
{
    struct token selector = p->token;

    f->test = TEST_IN;
    f->value = value->text;
    next_token(p);
    return resolve_selector(p, &selector, f);
}

/* Parses the rest of SELECTOR is empty, after `is`. */
static int parse_empty(struct parser *p, const struct token *selector, struct filter *f)
{
    f->test = TEST_EMPTY;
    f->negated = accept_token(p, "not");
    if (!accept_token(p, "empty"))
        return fail_parse(p, "expected `empty` or `not empty` after `is`");
    return resolve_selector(p, selector, f);
}

/* Parses the rest of SELECTOR matches VALUE, after `matches`. */
static int parse_matches(struct parser *p, const struct token *selector, struct filter *f)
{
    f->test = TEST_MATCHES;
    f->too_costly = p->too_costly;
    if (resolve_selector(p, selector, f) || parse_value(p, f))
        return 1;
    f->pattern = regex_compile(f->value, p->mem);
    return f->pattern ? 0 : fail_parse(p, "the regular expression is invalid or too long");
}

static int parse_operator(struct parser *p, const struct token *first, struct filter *f)
{
    if (accept_token(p, "is"))
        return parse_empty(p, first, f);
    bool not_equal = is_token(p, "!="), equal = accept_token(p, "==") || accept_token(p, "!=");

    f->negated = equal ? not_equal : accept_token(p, "not");
    if (!equal && accept_token(p, "in"))
        return parse_in(p, first, f);
    if (!equal && accept_token(p, "matches"))
        return parse_matches(p, first, f);
    if (!equal && !accept_token(p, "contains"))
        return fail_parse(p,
                          "the operator must be ==, !=, in, contains, matches, is empty, or one of "
                          "these with not");
    f->test = equal ? TEST_EQUAL : TEST_IN;
    return resolve_selector(p, first, f) || parse_value(p, f);
}

static struct filter *new_filter(struct parser *p, enum join join, const struct filter *a,
                                 const struct filter *b)
{
    struct filter *f = arena_alloc(p->mem, sizeof(*f));

    f->join = join;
    f->a = a;
    f->b = b;
    return f;
}

static int parse_test(struct parser *p, const struct filter **ret)
{
    struct filter *f = new_filter(p, JOIN_TEST, NULL, NULL);
    struct token first = p->token;

    if (++p->tests > FILTER_TESTS_MAX)
        return fail_parse(p, "a filter is limited to 64 comparisons");
    if (first.kind != TOKEN_WORD && first.kind != TOKEN_QUOTED)
        return fail_parse(p, "a comparison is expected");
    next_token(p);
    *ret = f;
    return parse_operator(p, &first, f) || check_kind(p, f);
}

/* ---- boolean operators ---- */

static int parse_or(struct parser *p, const struct filter **ret);
static int parse_not(struct parser *p, const struct filter **ret);

static int parse_nested(struct parser *p, const struct filter **ret)
{
    const struct filter *inner = NULL;
    bool negated = accept_token(p, "not");

    if (negated) {
        if (parse_not(p, &inner))
            return 1;
        *ret = new_filter(p, JOIN_NOT, inner, NULL);
        return 0;
    }
    if (!accept_token(p, "("))
        return parse_test(p, ret);
    if (parse_or(p, ret))
        return 1;
    return accept_token(p, ")") ? 0 : fail_parse(p, "a parenthesis is not closed");
}

static int parse_not(struct parser *p, const struct filter **ret)
{
    if (++p->depth > FILTER_DEPTH_MAX)
        return fail_parse(p, "a filter is limited to 16 levels of nesting");
    int bad = parse_nested(p, ret);

    p->depth--;
    return bad;
}

static int parse_and(struct parser *p, const struct filter **ret)
{
    const struct filter *operand;

    if (parse_not(p, ret))
        return 1;
    while (accept_token(p, "and")) {
        if (parse_not(p, &operand))
            return 1;
        *ret = new_filter(p, JOIN_AND, *ret, operand);
    }
    return 0;
}

static int parse_or(struct parser *p, const struct filter **ret)
{
    const struct filter *operand;

    if (parse_and(p, ret))
        return 1;
    while (accept_token(p, "or")) {
        if (parse_and(p, &operand))
            return 1;
        *ret = new_filter(p, JOIN_OR, *ret, operand);
    }
    return 0;
}

int filter_parse(const struct filter **ret, struct bytes text,
                 const struct filter_selector *selectors, struct arena *mem, bool *too_costly,
                 const char **why)
{
    struct parser p = {.text = text, .selectors = selectors, .mem = mem, .too_costly = too_costly};

    *ret = NULL;
    next_token(&p);
    int bad = parse_or(&p, ret);

    if (!bad && p.token.kind != TOKEN_END)
        bad = fail_parse(&p, "expected `and`, `or`, or the end after a comparison");
    *why = p.why;
    return bad;
}

/* ---- evaluation ---- */

static struct bytes text_of(const json_t *value)
{
    return bytes_of(json_string_value(value), json_string_length(value));
}

static bool is_equal(const struct filter *f, const json_t *value)
{
    uint64_t number;

    if (json_is_boolean(value))
        return bytes_equal_str(f->value, json_is_true(value) ? "true" : "false");
    if (json_is_integer(value))
        return read_number(f->value, &number) == 0 && number == (uint64_t)json_integer_value(value);
    return json_is_string(value) && bytes_equal(text_of(value), f->value);
}

static bool has_substring(struct bytes text, struct bytes wanted)
{
    return wanted.len == 0 ||
           (text.len && memmem(text.data, text.len, wanted.data, wanted.len) != NULL);
}

static bool is_in(const struct filter *f, const json_t *value)
{
    if (json_is_string(value))
        return has_substring(text_of(value), f->value);
    if (json_is_object(value))
        return json_object_getn(value, (const char *)f->value.data, f->value.len) != NULL;
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (is_equal(f, json_array_get(value, i)))
            return true;
    }
    return false;
}

static bool is_empty(const json_t *value)
{
    return json_array_size(value) == 0 && json_object_size(value) == 0 &&
           json_string_length(value) == 0;
}

/* After one match has exceeded the step limit, skip the rest: they would exceed it too. */
static bool matches_pattern(const struct filter *f, const json_t *value)
{
    int found = *f->too_costly || !json_is_string(value)
                    ? 0
                    : regex_find(f->pattern, text_of(value), FILTER_MATCH_STEPS);

    *f->too_costly = *f->too_costly || found < 0;
    return found > 0;
}

static bool evaluate_test(const struct filter *f, const json_t *value)
{
    bool result = f->test == TEST_EQUAL     ? is_equal(f, value)
                  : f->test == TEST_IN      ? is_in(f, value)
                  : f->test == TEST_MATCHES ? matches_pattern(f, value)
                                            : is_empty(value);

    return result != f->negated;
}

/* A missing field equals no value, contains nothing, and is empty. */
static bool evaluate_selector(const struct filter *f, const json_t *value, unsigned depth)
{
    if (depth == f->names_n)
        return evaluate_test(f, value);
    if (!json_is_array(value)) {
        struct bytes next_name = f->names[depth];
        const json_t *inner = json_object_getn(value, (const char *)next_name.data, next_name.len);

        return inner ? evaluate_selector(f, inner, depth + 1)
                     : (f->test == TEST_EMPTY) != f->negated;
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (evaluate_selector(f, json_array_get(value, i), depth))
            return true;
    }
    return false;
}

bool filter_matches(const struct filter *f, const json_t *object)
{
    switch (f->join) {
    case JOIN_AND:
        return filter_matches(f->a, object) && filter_matches(f->b, object);
    case JOIN_OR:
        return filter_matches(f->a, object) || filter_matches(f->b, object);
    case JOIN_NOT:
        return !filter_matches(f->a, object);
    default:
        return evaluate_selector(f, object, 0);
    }
}
