#ifndef KITH_REGEX_REGEX_H
#define KITH_REGEX_REGEX_H
/*
 * Regular expressions from users, implemented with PCRE2. The cost of a search is bounded, because some expressions
 * practically never finish on a string of fifty characters. One thread at a time may use an expression.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define REGEX_MAX            512u  /* bytes of an expression in PCRE2's syntax */
#define REGEX_JAVASCRIPT_MAX 4096u /* bytes of an expression in JavaScript's syntax */
#define REGEX_GROUPS         10u   /* capture groups reported, including the whole match */

struct regex;

/* Compiles an expression for searching valid UTF-8. All memory comes from the arena. Returns NULL if it is invalid
 * or too long. */
const struct regex *regex_compile(struct bytes text, struct arena *mem);

/* Like regex_compile(), for long texts that need not be UTF-8. The `steps` of regex_find() then bounds a whole
 * search, instead of the attempt at each position. On error, returns NULL and sets *ret_why. */
const struct regex *regex_compile_for_lines(struct bytes text, struct arena *mem,
                                            const char **ret_why);

/* Compiles JavaScript syntax, which JSON Schema uses, for searching valid UTF-8. On error, returns NULL and appends
 * the reason to *why. */
struct regex *regex_javascript_new(struct bytes text, struct buf *why);
void regex_javascript_free(struct regex *re);

/* Returns 1 if the expression matches anywhere in the text, 0 if not, or -1 if the search exceeds `steps` or another
 * limit. */
int regex_find(const struct regex *re, struct bytes text, uint32_t steps);
/* Returns a group of the last match, borrowed from `text`; empty if there is none. Group 0 is the whole match. */
struct bytes regex_group(const struct regex *re, struct bytes text, unsigned i);

#endif
