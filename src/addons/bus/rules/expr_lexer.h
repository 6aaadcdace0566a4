#ifndef KITH_BUS_EXPR_LEXER_H
#define KITH_BUS_EXPR_LEXER_H
/* The tokenizer of expressions, and the position state of the parser (expr.c). */
#include "addons/bus/rules/expr_internal.h"

enum token_kind { TOKEN_END, TOKEN_WORD, TOKEN_NUMBER, TOKEN_QUOTED, TOKEN_SYMBOL, TOKEN_BAD };

struct token {
    enum token_kind kind;
    struct bytes text; /* For a quoted token, the contents. */
    size_t at;
};

struct parser {
    struct bytes text;
    size_t at;
    struct token token; /* The lookahead. */
    struct expr_scope *scope;
    /* Of the current expression. Nested expressions share one buffer of EXPR_STEPS_MAX. */
    struct step *steps;
    size_t steps_n, total_steps;
    int depth, height; /* Nesting depth and stack height. */
    struct expr_error *error;
};

/* Records an error and returns 1. Only the first error is kept, because later ones follow from it. */
int lexer_error_at(struct parser *p, size_t at, const char *why);
int lexer_error(struct parser *p, const char *why); /* At the lookahead token. */

void lexer_next(struct parser *p);
/* Whether the lookahead is this unquoted word or symbol. */
bool lexer_is(const struct parser *p, const char *text);
bool lexer_accept(struct parser *p, const char *text); /* Consumes the lookahead if it matches. */

#endif
