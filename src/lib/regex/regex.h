#ifndef KITH_REGEX_REGEX_H
#define KITH_REGEX_REGEX_H
/*
 * Regular expressions from users, implemented with PCRE2. The cost of a search is bounded, because some expressions
 * practically never finish on a string of fifty characters. One thread at a time may use an expression.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define REGEX_MAX            512u  /* bytes of an expression in PCRE2's syntax */
#define REGEX_JAVASCRIPT_MAX 4096u /* and of one in JavaScript's */
#define REGEX_GROUPS         10u   /* that are reported, including the whole match */

struct regex;

/* For valid UTF-8. All memory comes from the arena. NULL: it is invalid, or too long. */
const struct regex *regex_compile(struct bytes text, struct arena *mem);

/* For long texts that need not be UTF-8. `steps` then bounds a whole search, instead of the attempt at each position.
 * NULL: *ret_why says what is wrong with it. */
const struct regex *regex_for_lines(struct bytes text, struct arena *mem, const char **ret_why);

/* In JavaScript's syntax, which JSON Schema uses, for valid UTF-8. NULL: the reason was appended to *why. */
struct regex *regex_javascript_new(struct bytes text, struct buf *why);
void regex_javascript_free(struct regex *p);

/* 1: it is found somewhere in the text; 0: it is not; -1: that would take more than so many steps. */
int regex_find(const struct regex *p, struct bytes text, uint32_t steps);
/* A group of the last match, borrowed from its text. Group 0 is the whole match. Empty: there is no such group. */
struct bytes regex_group(const struct regex *p, struct bytes text, unsigned i);

#endif
