/* A recursive descent parser that compiles expressions to steps of a stack machine. */
#include "addons/bus/rules/expr_lexer.h"

#include <string.h>

static int expect_symbol(struct parser *p, const char *sign, const char *why)
{
    return lexer_accept(p, sign) ? 0 : lexer_error(p, why);
}

/* ---- steps ---- */

/* `grows` is the step's net change of the stack height. */
static int emit_step(struct parser *p, struct step s, int grows)
{
    p->height += grows;
    if (p->height > STACK_MAX)
        return lexer_error(p, "the expression is too complex: split it");
    if (++p->total_steps > EXPR_STEPS_MAX)
        return lexer_error(p, "it is too long: 512 names, values and operators at most");
    p->steps[p->steps_n++] = s;
    return 0;
}

static int emit_code(struct parser *p, enum step_code code, int grows)
{
    return emit_step(p, (struct step){.code = code}, grows);
}

static int emit_constant(struct parser *p, struct value v)
{
    struct value *copy = arena_alloc(p->scope->mem, sizeof(*copy));

    *copy = v;
    return emit_step(p, (struct step){.code = STEP_CONSTANT, .values = copy}, 1);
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
        lexer_next(p);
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
        lexer_next(p);
        return 0;
    }
    return lexer_error(p, "invalid number; durations are written 10ms, 5s, 15m, 2h or 1d");
}

/* Returns 0, 1 on error, or -1 if the token is not a literal. */
static int read_literal(struct parser *p, struct value *ret)
{
    *ret = (struct value){0};
    if (p->token.kind == TOKEN_NUMBER)
        return read_number(p, ret);
    if (p->token.kind == TOKEN_QUOTED)
        *ret = value_text(p->token.text);
    else if (lexer_is(p, "true") || lexer_is(p, "false"))
        *ret = value_bool(lexer_is(p, "true"));
    else if (!lexer_is(p, "null"))
        return -1;
    lexer_next(p);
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
static int split_path(struct parser *p, const struct token *word, struct json_field *f)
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
            return lexer_error_at(p, word->at, "a field has at most 8 names");
        while (at < t.len && (bracket ? t.data[at] != '"' : t.data[at] != '.' && t.data[at] != '['))
            at++;
        f->names[f->names_n++] = bytes_of(t.data + from, at - from);
        at += bracket ? 2 : 0;
        at += at < t.len && t.data[at] == '.';
    }
    return 0;
}

static bool is_listed(const char *const *names, struct bytes name)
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

    if (f->names_n ? !s->names || is_listed(s->names, f->names[0])
                   : is_listed(s->meta, f->names[0]))
        return 0;
    return lexer_error_at(
        p, word->at,
        arena_printf(s->mem, "there is no " BYTES_FMT " here%s", BYTES_ARG(word->text), advice));
}

static int emit_field(struct parser *p, const struct token *word)
{
    struct expr_scope *s = p->scope;
    struct json_field f;
    uint32_t i = 0;

    if (split_path(p, word, &f) || check_field(p, word, &f))
        return 1;
    while (i < s->fields_n && !same_field(&s->fields[i], &f))
        i++;
    if (i == JSON_FIELDS_MAX)
        return lexer_error_at(p, word->at, "too many fields: 64 at most");
    s->fields[i] = f;
    s->fields_n += i == s->fields_n;
    return emit_step(p, (struct step){.code = STEP_FIELD, .n = i}, 1);
}

uint32_t expr_find_meta(const struct expr_scope *scope, const char *name)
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
static int parse_expression(struct parser *p, const struct expr **ret)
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
static int parse_aggregate(struct parser *p, size_t kind)
{
    struct parser outer = *p;
    struct expr_scope *s = p->scope;
    struct expr_aggregate t = {.kind = (enum agg_kind)kind};

    if (s->aggs_n == EXPR_AGGS_MAX)
        return lexer_error(p, "a window can have at most 16 aggregates");
    p->scope = s->each;
    if (!lexer_is(p, ")") && parse_expression(p, &t.arg))
        return 1;
    if (!t.arg && t.kind != AGG_COUNT)
        return lexer_error(p, "an argument is missing, as in sum(price)");
    p->scope = s;
    p->steps = outer.steps;
    p->steps_n = outer.steps_n;
    p->height = outer.height;
    s->aggs[s->aggs_n] = t;
    return expect_symbol(p, ")", "this parenthesis is not closed") ||
           emit_step(p, (struct step){.code = STEP_AGGREGATE, .n = s->aggs_n++}, 1);
}

static int parse_arguments(struct parser *p, const struct token *name, uint32_t i)
{
    const struct expr_function *f = &expr_functions[i];
    unsigned n = 0;

    while (!lexer_is(p, ")")) {
        if (parse_or(p))
            return 1;
        n++;
        if (!lexer_accept(p, ","))
            break;
    }
    if (expect_symbol(p, ")", "this parenthesis is not closed"))
        return 1;
    if (n < f->min_args || n > f->max_args)
        return lexer_error_at(p, name->at,
                              arena_printf(p->scope->mem, "%s() takes %u to %u values", f->name,
                                           f->min_args, f->max_args));
    for (; n < f->max_args; n++) {
        if (emit_constant(p, (struct value){0}))
            return 1;
    }
    return emit_step(p, (struct step){.code = STEP_CALL, .n = i}, 1 - (int)f->max_args);
}

static int parse_call(struct parser *p, const struct token *name)
{
    static const char *const aggregates[] = {"count", "sum", "min", "max", "avg", "first", "last"};

    for (size_t i = 0; i < sizeof(aggregates) / sizeof(*aggregates); i++) {
        if (!bytes_equal_str(name->text, aggregates[i]))
            continue;
        return p->scope->each
                   ? parse_aggregate(p, i)
                   : lexer_error_at(
                         p, name->at,
                         "aggregates such as count and sum are allowed only in what a window sets");
    }
    for (uint32_t i = 0; expr_functions[i].name; i++) {
        if (bytes_equal_str(name->text, expr_functions[i].name))
            return parse_arguments(p, name, i);
    }
    return lexer_error_at(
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
        return r || emit_constant(p, v);
    if (lexer_accept(p, "("))
        return parse_or(p) || expect_symbol(p, ")", "this parenthesis is not closed");
    if (word.kind != TOKEN_WORD)
        return lexer_error(p, "a value is missing");
    for (size_t i = 0; reserved[i]; i++) {
        if (lexer_is(p, reserved[i]))
            return lexer_error(p, "a value is missing");
    }
    lexer_next(p);
    return lexer_accept(p, "(") ? parse_call(p, &word) : emit_field(p, &word);
}

static int parse_sign(struct parser *p)
{
    bool minus = false;

    while (lexer_accept(p, "-"))
        minus = !minus;
    return parse_operand(p) || (minus && emit_code(p, STEP_NEGATE, 0));
}

static int parse_product(struct parser *p)
{
    if (parse_sign(p))
        return 1;
    for (;;) {
        enum step_code code = lexer_is(p, "*")   ? STEP_MULTIPLY
                              : lexer_is(p, "/") ? STEP_DIVIDE
                              : lexer_is(p, "%") ? STEP_REMAINDER
                                                 : STEP_CONSTANT;

        if (code == STEP_CONSTANT)
            return 0;
        lexer_next(p);
        if (parse_sign(p) || emit_code(p, code, -1))
            return 1;
    }
}

static int parse_sum(struct parser *p)
{
    if (parse_product(p))
        return 1;
    while (lexer_is(p, "+") || lexer_is(p, "-")) {
        enum step_code code = lexer_is(p, "+") ? STEP_ADD : STEP_SUBTRACT;

        lexer_next(p);
        if (parse_product(p) || emit_code(p, code, -1))
            return 1;
    }
    return 0;
}

/* Parses a list literal after `in`. The opening bracket is already consumed. */
static int parse_list(struct parser *p)
{
    struct value *values = arena_array(p->scope->mem, EXPR_STEPS_MAX, sizeof(*values));
    uint32_t n = 0;

    while (!lexer_is(p, "]")) {
        bool minus = lexer_accept(p, "-");

        if (n == EXPR_STEPS_MAX)
            return lexer_error(p, "a list has 512 values at most");
        int r = read_literal(p, &values[n]);

        if (r)
            return r > 0 ? r
                         : lexer_error(p,
                                       "list values must be separated by commas: [\"de\", \"at\"]");
        if (minus && values[n].kind == VALUE_NUMBER)
            values[n] = value_negate(&values[n], p->scope->mem);
        n++;
        if (!lexer_accept(p, ","))
            break;
    }
    return expect_symbol(p, "]", "this bracket is not closed") ||
           emit_step(p, (struct step){.code = STEP_ONE_OF, .n = n, .values = values}, 0);
}

static int parse_in(struct parser *p)
{
    struct token t = p->token;

    if (lexer_accept(p, "["))
        return parse_list(p);
    if (t.kind == TOKEN_WORD && t.text.data[0] == '[') { /* The lexer reads ["one"] as a field. */
        p->at = t.at + 1;
        lexer_next(p);
        return parse_list(p);
    }
    return parse_sum(p) || emit_code(p, STEP_IN, -1);
}

static int parse_is(struct parser *p, bool *negated)
{
    *negated = lexer_accept(p, "not");
    if (lexer_accept(p, "empty"))
        return emit_code(p, STEP_EMPTY, 0);
    return lexer_accept(p, "null")
               ? emit_code(p, STEP_NULL, 0)
               : lexer_error(p, "`is` must be followed by empty, null, not empty or not null");
}

static int parse_comparison(struct parser *p)
{
    static const struct {
        const char *sign;
        enum step_code code;
        bool negated;
    } signs[] = {{"==", STEP_EQUAL, false},      {"!=", STEP_EQUAL, true},
                 {"<", STEP_LESS, false},        {">", STEP_GREATER, false},
                 {"<=", STEP_LESS_EQUAL, false}, {">=", STEP_GREATER_EQUAL, false}};
    bool negated = false;
    int bad = parse_sum(p);

    if (bad)
        return bad;
    for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++) {
        if (lexer_accept(p, signs[i].sign))
            return parse_sum(p) || emit_code(p, signs[i].code, -1) ||
                   (signs[i].negated && emit_code(p, STEP_NOT, 0));
    }
    if (lexer_accept(p, "is")) {
        bad = parse_is(p, &negated);
    } else {
        negated = lexer_accept(p, "not");
        if (lexer_accept(p, "in"))
            bad = parse_in(p);
        else if (lexer_accept(p, "contains"))
            bad = parse_sum(p) || emit_code(p, STEP_CONTAINS, -1);
        else if (lexer_accept(p, "like"))
            bad = parse_sum(p) || emit_code(p, STEP_LIKE, -1);
        else if (negated)
            return lexer_error(p, "`not` must be followed by in, contains or like here");
    }
    return bad || (negated && emit_code(p, STEP_NOT, 0));
}

static int parse_not(struct parser *p)
{
    bool negated = false, any = false;

    for (; lexer_accept(p, "not"); any = true)
        negated = !negated;
    if (p->depth++ == EXPR_DEPTH_MAX)
        return lexer_error(p, "it is nested too deep: 32 parentheses at most");
    int bad = parse_comparison(p);

    p->depth--;
    return bad || (any && (emit_code(p, negated ? STEP_NOT : STEP_TRUTH, 0)));
}

/* Parses `and` or `or`, with a short-circuit jump over the right operand. */
static int parse_logical(struct parser *p, const char *word, enum step_code code,
                         int (*inner)(struct parser *))
{
    if (inner(p))
        return 1;
    while (lexer_accept(p, word)) {
        size_t jump = p->steps_n;

        if (emit_code(p, code, -1) || inner(p) || emit_code(p, STEP_TRUTH, 0))
            return 1;
        p->steps[jump].n = (uint32_t)p->steps_n;
    }
    return 0;
}

static int parse_and(struct parser *p)
{
    return parse_logical(p, "and", STEP_AND, parse_not);
}

static int parse_or(struct parser *p)
{
    return parse_logical(p, "or", STEP_OR, parse_and);
}

int expr_parse(const struct expr **ret, struct bytes text, struct expr_scope *scope,
               struct expr_error *error)
{
    struct step steps[EXPR_STEPS_MAX];
    struct parser p = {.text = text, .scope = scope, .steps = steps, .error = error};

    *ret = NULL;
    *error = (struct expr_error){0};
    if (text.len > EXPR_BYTES_MAX)
        return lexer_error(&p, "it is too long: 4096 bytes at most");
    lexer_next(&p);
    if (parse_expression(&p, ret))
        return 1;
    return p.token.kind == TOKEN_END
               ? 0
               : lexer_error(&p,
                             "a value must be followed by an operator, `and`, `or`, or the end");
}
