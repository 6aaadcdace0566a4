#ifndef KITH_RULES_EXPR_INTERNAL_H
#define KITH_RULES_EXPR_INTERNAL_H
/* A parsed expression (expr.c) is a sequence of steps on a stack of values (expr_value.c). */
#include "addons/bus/rules/expr.h"

enum step_code {
    STEP_CONSTANT,  /* Pushes values[0]. */
    STEP_FIELD,     /* Pushes field n. */
    STEP_AGGREGATE, /* Pushes aggregate n. */
    /* Short circuit: if the top value decides the result, jump to step n; otherwise pop it. */
    STEP_AND,
    STEP_OR,
    STEP_TRUTH, /* Converts to a boolean. */
    STEP_NOT,
    STEP_EQUAL,
    STEP_LESS,
    STEP_LESS_EQUAL,
    STEP_GREATER,
    STEP_GREATER_EQUAL,
    STEP_IN,       /* Whether the left operand is in the right one. */
    STEP_CONTAINS, /* Whether the right operand is in the left one. */
    STEP_ONE_OF,   /* Whether the operand is among the n `values`. */
    STEP_LIKE,
    STEP_EMPTY,
    STEP_NULL,
    STEP_ADD,
    STEP_SUBTRACT,
    STEP_MULTIPLY,
    STEP_DIVIDE,
    STEP_REMAINDER,
    STEP_NEGATE,
    STEP_CALL, /* Calls expr_functions[n]. */
};

struct step {
    enum step_code code;
    uint32_t n;
    const struct value *values;
};

#define STACK_MAX 64

struct expr {
    const struct step *steps;
    size_t steps_n;
};

struct expr_function {
    const char *name;
    unsigned min_args, max_args;
    /* Gets max_args values; omitted arguments are null. */
    struct value (*run)(const struct value *args, struct arena *mem);
};
extern const struct expr_function expr_functions[]; /* Terminated by a NULL name. */

#endif
