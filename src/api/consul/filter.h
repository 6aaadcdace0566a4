#ifndef KITH_CONSUL_FILTER_H
#define KITH_CONSUL_FILTER_H
/*
 * The `filter` parameter of Consul's HTTP API, which selects objects of a list. Source: Consul's documentation of
 * filtering, 1.15.
 *
 *     Service.Meta.team == "web" and (not "v1" in Service.Tags or Checks.Status != passing)
 *
 * Comparisons are SELECTOR == VALUE, !=, VALUE in SELECTOR, not in, SELECTOR contains VALUE, not contains, is empty and
 * is not empty, joined by `and`, `or` (lowest precedence), `not` and parentheses. A value is a word, or is in "double
 * quotes" or `backticks`. A map key follows a dot, or is ["in brackets"]. A selector that passes through a list of
 * objects is true if it is true for any of them. SELECTOR matches "regular expression" and not matches use PCRE2, which
 * has all of Go's syntax except a few classes. An expression that exceeds FILTER_MATCH_STEPS for an object is not run
 * again and sets *too_costly: the result is then invalid.
 *
 * The valid selectors are declared in advance, so a wrong name is an error and not an empty list. Pure, except for
 * jansson's allocations. Parsing and matching are linear in the length of the filter, which has at most
 * FILTER_TESTS_MAX comparisons and FILTER_DEPTH_MAX levels of nesting.
 */
#include "lib/base/arena.h"

#include <jansson.h>

#define FILTER_TESTS_MAX   64u
#define FILTER_DEPTH_MAX   16u
#define FILTER_NAMES_MAX   4u     /* in a selector */
#define FILTER_MATCH_STEPS 20000u /* on the order of 100 us */

enum filter_kind {
    FILTER_TEXT,   /* ==, in (substring), empty, matches */
    FILTER_LIST,   /* of strings: in, empty */
    FILTER_MAP,    /* in (a key), empty */
    FILTER_NUMBER, /* == */
    FILTER_BOOL,   /* == */
};

struct filter_selector {
    /* Such as "Service.Meta.*", where * matches one name; NULL terminates a table. */
    const char *path;
    enum filter_kind kind;
};

struct filter;

/* Returns 0, or 1 with an error message in *why. The filter is allocated in `mem`. `text` and `too_costly` must
 * outlive it. */
int filter_parse(const struct filter **ret, struct bytes text,
                 const struct filter_selector *selectors, struct arena *mem, bool *too_costly,
                 const char **why);

bool filter_matches(const struct filter *f, const json_t *object);

#endif
