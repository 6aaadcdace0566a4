#ifndef KITH_QUERY_PATTERN_H
#define KITH_QUERY_PATTERN_H
/*
 * Regular expressions from clients, implemented with PCRE2. Their cost is bounded, because some practically never
 * finish on a string of fifty characters. All memory comes from the arena.
 */
#include "base/arena.h"

#define PATTERN_MAX    512u /* bytes of an expression */
#define PATTERN_GROUPS 10u  /* that are told, the whole match among them */

struct query_pattern;

/* NULL: it is none, or longer than PATTERN_MAX. */
const struct query_pattern *query_pattern_new(struct bytes text, struct arena *mem);

/* For long texts that need not be UTF-8. `steps` then bounds a whole search, instead of the attempt at each position.
 * NULL: *ret_why says what is wrong with it. */
const struct query_pattern *query_pattern_for_lines(struct bytes text, struct arena *mem,
                                                    const char **ret_why);

/* 1: it is found somewhere in the text; 0: it is not; -1: that would take more than so many steps. */
int query_pattern_find(const struct query_pattern *p, struct bytes text, uint32_t steps);
/* Of the text that it was found in last: group 0 is all that fits; empty: there is no such group. Borrowed from the
 * text. */
struct bytes query_pattern_group(const struct query_pattern *p, struct bytes text, unsigned i);

#endif
