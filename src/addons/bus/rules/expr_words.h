#ifndef KITH_RULES_EXPR_WORDS_H
#define KITH_RULES_EXPR_WORDS_H
/* The tokenizer of expressions, and the position state of the parser (expr.c). */
#include "addons/bus/rules/expr_internal.h"

enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_NUMBER, TOKEN_QUOTED, TOKEN_SIGN, TOKEN_BAD };

struct token {
    enum token_kind kind;
    struct bytes text; /* of a quoted one what is inside */
    size_t at;
};

struct parser {
    struct bytes text;
    size_t at;
    struct token token; /* the next one */
    struct expr_scope *scope;
    struct step
        *steps; /* of the expression that is being read: all have EXPR_STEPS_MAX places together */
    size_t steps_n, all_n;
    int depth, height; /* of parentheses; of the stack */
    struct expr_error *error;
};

/* 1. The first reason counts: what is wrong later follows from it. */
int words_refuse_at(struct parser *p, size_t at, const char *why);
int words_refuse(struct parser *p, const char *why); /* at the next token */

void words_next(struct parser *p);
bool words_is(const struct parser *p, const char *text); /* a name or a sign, not in quotes */
bool words_take(struct parser *p, const char *text);     /* it is, and was passed over */

#endif
