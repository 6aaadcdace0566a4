/* A recursive descent parser that compiles expressions to steps of a stack machine. */
#include "addons/bus/rules/expr_words.h"

#include <string.h>

static int expect(struct parser *p, const char *sign, const char *why)
{
    return words_take(p, sign) ? 0 : words_refuse(p, why);
}

/* ---- steps ---- */

/* `grows` is the step's net change of the stack height. */
static int put(struct parser *p, struct step s, int grows)
{
    p->height += grows;
    if (p->height > STACK_MAX)
        return words_refuse(p, "the expression is too complex: split it");
    if (++p->all_n > EXPR_STEPS_MAX)
        return words_refuse(p, "it is too long: 512 names, values and operators at most");
    p->steps[p->steps_n++] = s;
    return 0;
}

static int put_code(struct parser *p, enum step_code code, int grows)
{
    return put(p, (struct step){.code = code}, grows);
}

static int put_constant(struct parser *p, struct value v)
{
    struct value *copy = arena_alloc(p->scope->mem, sizeof(*copy));

    *copy = v;
    return put(p, (struct step){.code = STEP_CONSTANT, .values = copy}, 1);
}

/* ---- values ---- */

/* Parses a number such as 1.5, or a duration such as 15m into milliseconds. */
static int read_number(struct parser *p, struct value *ret)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};
    struct bytes text = p->token.text;
    struct decimal d;

    *ret = value_parse_number(text, p->scope->mem);
    if (ret->kind == VALUE_NUMBER) {
        words_next(p);
        return 0;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(*units); i++) {
        struct bytes unit = bytes_str(units[i].name);

        if (text.len <= unit.len ||
            !bytes_equal(bytes_of(text.data + text.len - unit.len, unit.len), unit) ||
            !decimal_read(&d, bytes_of(text.data, text.len - unit.len)))
            continue;
        *ret = value_number(d);
        decimal_multiply(&ret->number, d, decimal_of(units[i].ms));
        words_next(p);
        return 0;
    }
    return words_refuse(p, "invalid number; durations are written 10ms, 5s, 15m, 2h or 1d");
}

/* Returns 0, 1 on error, or -1 if the token is not a literal. */
static int read_literal(struct parser *p, struct value *ret)
{
    *ret = (struct value){0};
    if (p->token.kind == TOKEN_NUMBER)
        return read_number(p, ret);
    if (p->token.kind == TOKEN_QUOTED)
        *ret = value_text(p->token.text);
    else if (words_is(p, "true") || words_is(p, "false"))
        *ret = value_bool(words_is(p, "true"));
    else if (!words_is(p, "null"))
        return -1;
    words_next(p);
    return 0;
}

static bool same_field(const struct json_field *a, const struct json_field *b)
{
    bool same = a->names_n == b->names_n && bytes_equal(a->names[0], b->names[0]);

    for (uint32_t i = 1; same && i < a->names_n; i++)
        same = bytes_equal(a->names[i], b->names[i]);
    return same;
}

/* Splits a path such as order.lines["unit-price"] into names. A name with @ is metadata, and gets names_n 0. */
static int split(struct parser *p, const struct token *word, struct json_field *f)
{
    struct bytes t = word->text;
    size_t at = 0;

    *f = (struct json_field){0};
    if (t.data[0] == '@') {
        f->names[0] = t;
        return 0;
    }
    while (at < t.len) {
        bool bracket = t.data[at] == '[';
        size_t from = at += bracket ? 2 : 0;

        if (f->names_n == JSON_NAMES_MAX)
            return words_refuse_at(p, word->at, "a field has at most 8 names");
        while (at < t.len && (bracket ? t.data[at] != '"' : t.data[at] != '.' && t.data[at] != '['))
            at++;
        f->names[f->names_n++] = bytes_of(t.data + from, at - from);
        at += bracket ? 2 : 0;
        at += at < t.len && t.data[at] == '.';
    }
    return 0;
}

static bool is_one(const char *const *names, struct bytes name)
{
    for (size_t i = 0; names && names[i]; i++) {
        if (bytes_equal_str(name, names[i]))
            return true;
    }
    return false;
}

static int check_field(struct parser *p, const struct token *word, const struct json_field *f)
{
    const struct expr_scope *s = p->scope;
    const char *advice = s->each ? ": in a window, choose a message, as in last(price)" : "";

    if (f->names_n ? !s->names || is_one(s->names, f->names[0]) : is_one(s->about, f->names[0]))
        return 0;
    return words_refuse_at(
        p, word->at,
        arena_printf(s->mem, "there is no " BYTES_FMT " here%s", BYTES_ARG(word->text), advice));
}

static int put_field(struct parser *p, const struct token *word)
{
    struct expr_scope *s = p->scope;
    struct json_field f;
    uint32_t i = 0;

    if (split(p, word, &f) || check_field(p, word, &f))
        return 1;
    while (i < s->fields_n && !same_field(&s->fields[i], &f))
        i++;
    if (i == JSON_FIELDS_MAX)
        return words_refuse_at(p, word->at, "too many fields: 64 at most");
    s->fields[i] = f;
    s->fields_n += i == s->fields_n;
    return put(p, (struct step){.code = STEP_FIELD, .n = i}, 1);
}

uint32_t expr_find(const struct expr_scope *scope, const char *name)
{
    for (uint32_t i = 0; i < scope->fields_n; i++) {
        if (!scope->fields[i].names_n && bytes_equal_str(scope->fields[i].names[0], name))
            return i;
    }
    return UINT32_MAX;
}

/* ---- calls ---- */

static int parse_or(struct parser *p);

/* Parses a complete expression. A nested expression puts its steps after those of the outer one, until they are
 * copied. */
static int parse_whole(struct parser *p, const struct expr **ret)
{
    p->steps += p->steps_n;
    p->steps_n = 0;
    p->height = 0;
    if (parse_or(p))
        return 1;
    struct expr *e = arena_alloc(p->scope->mem, sizeof(*e));
    struct step *steps = arena_array(p->scope->mem, p->steps_n, sizeof(*steps));

    memcpy(steps, p->steps, p->steps_n * sizeof(*steps));
    *e = (struct expr){steps, p->steps_n};
    *ret = e;
    return 0;
}

/* The argument is evaluated for each message, in the scope `each`. */
static int parse_tally(struct parser *p, size_t kind)
{
    struct parser outer = *p;
    struct expr_scope *s = p->scope;
    struct expr_tally t = {.kind = (enum tally_kind)kind};

    if (s->tallies_n == EXPR_TALLIES_MAX)
        return words_refuse(p, "a window can have at most 16 aggregates");
    p->scope = s->each;
    if (!words_is(p, ")") && parse_whole(p, &t.of))
        return 1;
    if (!t.of && t.kind != TALLY_COUNT)
        return words_refuse(p, "an argument is missing, as in sum(price)");
    p->scope = s;
    p->steps = outer.steps;
    p->steps_n = outer.steps_n;
    p->height = outer.height;
    s->tallies[s->tallies_n] = t;
    return expect(p, ")", "this parenthesis is not closed") ||
           put(p, (struct step){.code = STEP_TALLY, .n = s->tallies_n++}, 1);
}

static int parse_arguments(struct parser *p, const struct token *name, uint32_t i)
{
    const struct expr_function *f = &expr_functions[i];
    unsigned n = 0;

    while (!words_is(p, ")")) {
        if (parse_or(p))
            return 1;
        n++;
        if (!words_take(p, ","))
            break;
    }
    if (expect(p, ")", "this parenthesis is not closed"))
        return 1;
    if (n < f->least || n > f->most)
        return words_refuse_at(
            p, name->at,
            arena_printf(p->scope->mem, "%s() takes %u to %u values", f->name, f->least, f->most));
    for (; n < f->most; n++) {
        if (put_constant(p, (struct value){0}))
            return 1;
    }
    return put(p, (struct step){.code = STEP_CALL, .n = i}, 1 - (int)f->most);
}

static int parse_call(struct parser *p, const struct token *name)
{
    static const char *const tallies[] = {"count", "sum", "min", "max", "avg", "first", "last"};

    for (size_t i = 0; i < sizeof(tallies) / sizeof(*tallies); i++) {
        if (!bytes_equal_str(name->text, tallies[i]))
            continue;
        return p->scope->each
                   ? parse_tally(p, i)
                   : words_refuse_at(
                         p, name->at,
                         "aggregates such as count and sum are allowed only in what a window sets");
    }
    for (uint32_t i = 0; expr_functions[i].name; i++) {
        if (bytes_equal_str(name->text, expr_functions[i].name))
            return parse_arguments(p, name, i);
    }
    return words_refuse_at(
        p, name->at,
        arena_printf(p->scope->mem, "there is no function " BYTES_FMT "()", BYTES_ARG(name->text)));
}

/* ---- operators, highest precedence first ---- */

static int parse_operand(struct parser *p)
{
    static const char *const reserved[] = {"and", "or",   "not",      "in",
                                           "is",  "like", "contains", NULL};
    struct token word = p->token;
    struct value v;
    int r = read_literal(p, &v);

    if (r >= 0)
        return r || put_constant(p, v);
    if (words_take(p, "("))
        return parse_or(p) || expect(p, ")", "this parenthesis is not closed");
    if (word.kind != TOKEN_WORD)
        return words_refuse(p, "a value is missing");
    for (size_t i = 0; reserved[i]; i++) {
        if (words_is(p, reserved[i]))
            return words_refuse(p, "a value is missing");
    }
    words_next(p);
    return words_take(p, "(") ? parse_call(p, &word) : put_field(p, &word);
}

static int parse_sign(struct parser *p)
{
    bool minus = false;

    while (words_take(p, "-"))
        minus = !minus;
    return parse_operand(p) || (minus && put_code(p, STEP_NEGATE, 0));
}

static int parse_product(struct parser *p)
{
    if (parse_sign(p))
        return 1;
    for (;;) {
        enum step_code code = words_is(p, "*")   ? STEP_MULTIPLY
                              : words_is(p, "/") ? STEP_DIVIDE
                              : words_is(p, "%") ? STEP_REMAINDER
                                                 : STEP_CONSTANT;

        if (code == STEP_CONSTANT)
            return 0;
        words_next(p);
        if (parse_sign(p) || put_code(p, code, -1))
            return 1;
    }
}

static int parse_sum(struct parser *p)
{
    if (parse_product(p))
        return 1;
    while (words_is(p, "+") || words_is(p, "-")) {
        enum step_code code = words_is(p, "+") ? STEP_ADD : STEP_SUBTRACT;

        words_next(p);
        if (parse_product(p) || put_code(p, code, -1))
            return 1;
    }
    return 0;
}

/* Parses a list literal after `in`. The opening bracket is already consumed. */
static int parse_list(struct parser *p)
{
    struct value *values = arena_array(p->scope->mem, EXPR_STEPS_MAX, sizeof(*values));
    uint32_t n = 0;

    while (!words_is(p, "]")) {
        bool minus = words_take(p, "-");

        if (n == EXPR_STEPS_MAX)
            return words_refuse(p, "a list has 512 values at most");
        int r = read_literal(p, &values[n]);

        if (r)
            return r > 0 ? r
                         : words_refuse(
                               p, "list values must be separated by commas: [\"de\", \"at\"]");
        if (minus && values[n].kind == VALUE_NUMBER)
            values[n] = value_negate(&values[n], p->scope->mem);
        n++;
        if (!words_take(p, ","))
            break;
    }
    return expect(p, "]", "this bracket is not closed") ||
           put(p, (struct step){.code = STEP_ONE_OF, .n = n, .values = values}, 0);
}

static int parse_in(struct parser *p)
{
    struct token t = p->token;

    if (words_take(p, "["))
        return parse_list(p);
    if (t.kind == TOKEN_WORD && t.text.data[0] == '[') { /* The lexer reads ["one"] as a field. */
        p->at = t.at + 1;
        words_next(p);
        return parse_list(p);
    }
    return parse_sum(p) || put_code(p, STEP_IN, -1);
}

static int parse_is(struct parser *p, bool *negated)
{
    *negated = words_take(p, "not");
    if (words_take(p, "empty"))
        return put_code(p, STEP_EMPTY, 0);
    return words_take(p, "null")
               ? put_code(p, STEP_NULL, 0)
               : words_refuse(p, "`is` must be followed by empty, null, not empty or not null");
}

static int parse_comparison(struct parser *p)
{
    static const struct {
        const char *sign;
        enum step_code code;
        bool negated;
    } signs[] = {{"==", STEP_EQUAL, false},      {"!=", STEP_EQUAL, true},
                 {"<", STEP_LESS, false},        {">", STEP_MORE, false},
                 {"<=", STEP_LESS_EQUAL, false}, {">=", STEP_MORE_EQUAL, false}};
    bool negated = false;
    int bad = parse_sum(p);

    if (bad)
        return bad;
    for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++) {
        if (words_take(p, signs[i].sign))
            return parse_sum(p) || put_code(p, signs[i].code, -1) ||
                   (signs[i].negated && put_code(p, STEP_NOT, 0));
    }
    if (words_take(p, "is")) {
        bad = parse_is(p, &negated);
    } else {
        negated = words_take(p, "not");
        if (words_take(p, "in"))
            bad = parse_in(p);
        else if (words_take(p, "contains"))
            bad = parse_sum(p) || put_code(p, STEP_CONTAINS, -1);
        else if (words_take(p, "like"))
            bad = parse_sum(p) || put_code(p, STEP_LIKE, -1);
        else if (negated)
            return words_refuse(p, "`not` must be followed by in, contains or like here");
    }
    return bad || (negated && put_code(p, STEP_NOT, 0));
}

static int parse_not(struct parser *p)
{
    bool negated = false, any = false;

    for (; words_take(p, "not"); any = true)
        negated = !negated;
    if (p->depth++ == EXPR_DEPTH_MAX)
        return words_refuse(p, "it is nested too deep: 32 parentheses at most");
    int bad = parse_comparison(p);

    p->depth--;
    return bad || (any && (put_code(p, negated ? STEP_NOT : STEP_TRUTH, 0)));
}

/* Parses `and` or `or`, with a short-circuit jump over the right operand. */
static int parse_join(struct parser *p, const char *word, enum step_code code,
                      int (*inner)(struct parser *))
{
    if (inner(p))
        return 1;
    while (words_take(p, word)) {
        size_t jump = p->steps_n;

        if (put_code(p, code, -1) || inner(p) || put_code(p, STEP_TRUTH, 0))
            return 1;
        p->steps[jump].n = (uint32_t)p->steps_n;
    }
    return 0;
}

static int parse_and(struct parser *p)
{
    return parse_join(p, "and", STEP_AND, parse_not);
}

static int parse_or(struct parser *p)
{
    return parse_join(p, "or", STEP_OR, parse_and);
}

int expr_parse(const struct expr **ret, struct bytes text, struct expr_scope *scope,
               struct expr_error *error)
{
    struct step steps[EXPR_STEPS_MAX];
    struct parser p = {.text = text, .scope = scope, .steps = steps, .error = error};

    *ret = NULL;
    *error = (struct expr_error){0};
    if (text.len > EXPR_BYTES_MAX)
        return words_refuse(&p, "it is too long: 4096 bytes at most");
    words_next(&p);
    if (parse_whole(&p, ret))
        return 1;
    return p.token.kind == TOKEN_END
               ? 0
               : words_refuse(&p,
                              "a value must be followed by an operator, `and`, `or`, or the end");
}
