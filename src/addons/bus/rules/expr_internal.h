#ifndef KITH_RULES_EXPR_INTERNAL_H
#define KITH_RULES_EXPR_INTERNAL_H
/* A parsed expression (expr.c) is a sequence of steps on a stack of values (expr_value.c). */
#include "addons/bus/rules/expr.h"

enum step_code {
    STEP_CONSTANT, /* values[0] */
    STEP_FIELD,    /* n */
    STEP_TALLY,    /* n */
    /* Joins: what is certain stays, and the rest is passed over, up to the step n. */
    STEP_AND,
    STEP_OR,
    STEP_TRUTH, /* true or false */
    STEP_NOT,
    STEP_EQUAL,
    STEP_LESS,
    STEP_LESS_EQUAL,
    STEP_MORE,
    STEP_MORE_EQUAL,
    STEP_IN,       /* the value below in what is above it */
    STEP_CONTAINS, /* the other way round */
    STEP_ONE_OF,   /* n values */
    STEP_LIKE,
    STEP_EMPTY,
    STEP_NULL,
    STEP_ADD,
    STEP_SUBTRACT,
    STEP_MULTIPLY,
    STEP_DIVIDE,
    STEP_REMAINDER,
    STEP_NEGATE,
    STEP_CALL, /* function n */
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
    unsigned least, most; /* arguments */
    /* In the place of the first; those that are not there are null. */
    struct value (*run)(const struct value *args, struct arena *mem);
};
extern const struct expr_function expr_functions[]; /* a NULL name ends them */

#endif
