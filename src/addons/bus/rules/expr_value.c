/* Evaluates the steps that expr.c compiled. The parser has checked that they fit the stack. */
#include "addons/bus/rules/expr_internal.h"

#include <assert.h>
#include <string.h>

static bool is_true(const struct value *v)
{
    return v->kind == VALUE_BOOL && v->truth;
}

/* ---- strings ---- */

/* Knuth-Morris-Pratt search, in linear time. Returns the offset of `part`, or SIZE_MAX. */
static size_t find_substring(struct bytes text, struct bytes part, struct arena *mem)
{
    if (part.len > text.len)
        return SIZE_MAX;
    if (!part.len)
        return 0;
    uint32_t *back = arena_array(mem, part.len, sizeof(*back)); /* The KMP failure function. */

    for (uint32_t i = 1, n = 0; i < part.len; i++) {
        while (n && part.data[i] != part.data[n])
            n = back[n - 1];
        n += part.data[i] == part.data[n];
        back[i] = n;
    }
    for (size_t i = 0, n = 0; i < text.len; i++) {
        while (n && text.data[i] != part.data[n])
            n = back[n - 1];
        n += text.data[i] == part.data[n];
        if (n == part.len)
            return i + 1 - n;
    }
    return SIZE_MAX;
}

static bool text_has(struct bytes text, struct bytes part, struct arena *mem)
{
    return find_substring(text, part, mem) != SIZE_MAX;
}

/* `*` matches any number of bytes. */
static bool matches_glob(struct bytes text, struct bytes pattern, struct arena *mem)
{
    bool first = true;

    for (;;) {
        const uint8_t *star = pattern.len ? memchr(pattern.data, '*', pattern.len) : NULL;
        struct bytes part =
            bytes_of(pattern.data, star ? (size_t)(star - pattern.data) : pattern.len);

        if (!star) /* The last part must match the end. */
            return first
                       ? bytes_equal(text, part)
                       : text.len >= part.len &&
                             bytes_equal(bytes_of(text.data + text.len - part.len, part.len), part);
        size_t at =
            first ? (bytes_starts(text, part) ? 0 : SIZE_MAX) : find_substring(text, part, mem);

        if (at == SIZE_MAX)
            return false;
        text = bytes_of(text.data + at + part.len, text.len - at - part.len);
        pattern = bytes_of(star + 1, pattern.len - part.len - 1);
        first = false;
    }
}

static struct value concat_strings(const struct value *a, const struct value *b, struct arena *mem)
{
    size_t len = a->text.len + b->text.len;

    if (len > EXPR_TEXT_MAX)
        return (struct value){0};
    uint8_t *text = arena_alloc(mem, len + 1);

    if (a->text.len)
        memcpy(text, a->text.data, a->text.len);
    if (b->text.len)
        memcpy(text + a->text.len, b->text.data, b->text.len);
    return value_text(bytes_of(text, len));
}

/* ---- operators ---- */

/* Whether `v` is an item of a list, a member name of an object, or a substring of a string. */
static bool is_in(const struct value *v, const struct value *all, struct arena *mem)
{
    struct bytes name;
    struct value item;
    size_t at = 0;

    if (all->kind == VALUE_TEXT)
        return v->kind == VALUE_TEXT && text_has(all->text, v->text, mem);
    if (all->kind != VALUE_LIST && all->kind != VALUE_OBJECT)
        return false;
    while (json_next(all->text, &at, &name, &item, mem)) {
        if (all->kind == VALUE_OBJECT)
            item = value_text(name);
        if (value_equal(v, &item))
            return true;
    }
    return false;
}

static bool is_one_of(const struct value *v, const struct step *s)
{
    for (uint32_t i = 0; i < s->n; i++) {
        if (value_equal(v, &s->values[i]))
            return true;
    }
    return false;
}

static bool is_empty(const struct value *v, struct arena *mem)
{
    struct bytes name;
    struct value item;
    size_t at = 0;

    if (v->kind == VALUE_LIST || v->kind == VALUE_OBJECT)
        return !json_next(v->text, &at, &name, &item, mem);
    return v->kind == VALUE_NONE || (v->kind == VALUE_TEXT && !v->text.len);
}

static bool is_ordered(enum step_code code, const struct value *a, const struct value *b)
{
    int order;

    if (!value_compare(&order, a, b))
        return false;
    return code == STEP_LESS         ? order < 0
           : code == STEP_LESS_EQUAL ? order <= 0
           : code == STEP_GREATER    ? order > 0
                                     : order >= 0;
}

static struct value eval_arithmetic(enum step_code code, const struct value *a,
                                    const struct value *b, struct arena *mem)
{
    struct value ret = {.kind = VALUE_NUMBER};
    bool done = false;

    if (code == STEP_ADD && a->kind == VALUE_TEXT && b->kind == VALUE_TEXT)
        return concat_strings(a, b, mem);
    if (a->kind != VALUE_NUMBER || b->kind != VALUE_NUMBER)
        return (struct value){0};
    if (code == STEP_ADD)
        done = decimal_add(&ret.number, a->number, b->number);
    else if (code == STEP_SUBTRACT)
        done = decimal_add(&ret.number, a->number, decimal_negate(b->number));
    else if (code == STEP_MULTIPLY)
        done = decimal_multiply(&ret.number, a->number, b->number);
    else if (code == STEP_DIVIDE)
        done = decimal_divide(&ret.number, a->number, b->number);
    else
        done = decimal_remainder(&ret.number, a->number, b->number);
    return done ? ret : (struct value){0};
}

static struct value eval_binary(enum step_code code, const struct value *a, const struct value *b,
                                struct arena *mem)
{
    switch (code) {
    case STEP_EQUAL:
        return value_bool(value_equal(a, b));
    case STEP_IN:
        return value_bool(is_in(a, b, mem));
    case STEP_CONTAINS:
        return value_bool(is_in(b, a, mem));
    case STEP_LIKE:
        return value_bool(a->kind == VALUE_TEXT && b->kind == VALUE_TEXT &&
                          matches_glob(a->text, b->text, mem));
    case STEP_LESS:
    case STEP_LESS_EQUAL:
    case STEP_GREATER:
    case STEP_GREATER_EQUAL:
        return value_bool(is_ordered(code, a, b));
    default:
        return eval_arithmetic(code, a, b, mem);
    }
}

static struct value eval_unary(const struct step *s, const struct value *v, struct arena *mem)
{
    switch (s->code) {
    case STEP_TRUTH:
        return value_bool(is_true(v));
    case STEP_NOT:
        return value_bool(!is_true(v));
    case STEP_EMPTY:
        return value_bool(is_empty(v, mem));
    case STEP_NULL:
        return value_bool(v->kind == VALUE_NONE);
    case STEP_ONE_OF:
        return value_bool(is_one_of(v, s));
    default: /* STEP_NEGATE */
        return value_negate(v, mem);
    }
}

/* ---- the loop ---- */

struct value expr_eval(const struct expr *e, const struct value *fields, const struct value *aggs,
                       struct arena *mem)
{
    struct value stack[STACK_MAX + 1] = {{0}}, *top = stack; /* stack[0] is unused. */

    for (size_t i = 0; i < e->steps_n; i++) {
        const struct step *s = &e->steps[i];

        if (s->code == STEP_CONSTANT) {
            *++top = s->values[0];
        } else if (s->code == STEP_FIELD) {
            *++top = fields[s->n];
        } else if (s->code == STEP_AGGREGATE) {
            assert(aggs);
            *++top = aggs[s->n];
        } else if (s->code == STEP_AND || s->code == STEP_OR) {
            bool truth = is_true(top);

            if (truth == (s->code == STEP_OR)) {
                *top = value_bool(truth);
                i = s->n - 1;
            } else {
                top--;
            }
        } else if (s->code == STEP_CALL) {
            const struct expr_function *f = &expr_functions[s->n];

            top -= f->max_args - 1;
            *top = f->run(top, mem);
        } else if (s->code == STEP_TRUTH || s->code == STEP_NOT || s->code == STEP_ONE_OF ||
                   s->code == STEP_EMPTY || s->code == STEP_NULL || s->code == STEP_NEGATE) {
            *top = eval_unary(s, top, mem);
        } else {
            top--;
            *top = eval_binary(s->code, top, top + 1, mem);
        }
    }
    return *top;
}

bool expr_is_true(const struct expr *e, const struct value *fields, struct arena *mem)
{
    struct value v = expr_eval(e, fields, /* aggs= */ NULL, mem);

    return is_true(&v);
}
