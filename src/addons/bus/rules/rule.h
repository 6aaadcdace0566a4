#ifndef KITH_RULES_RULE_H
#define KITH_RULES_RULE_H
/*
 * A stream rule, as users write it and in compiled form. Its fields determine its kind:
 *
 *     none of these  a filter: each message for which `where` is true is passed on, changed by `set`
 *     size_ms        windows: the aggregates of `set`, for each key and window. A window starts every every_ms (by
 *                    default when the previous one ends), at multiples of that since 1970. With gap_ms, a window ends
 *                    when no message has arrived for that long
 *     top            the messages of each window for which this expression is greatest
 *     sides          joins: each pair of messages with the same key and window, one from each side
 *     folds          a state for each key: an object that each message updates. Its expressions see the message, and
 *                    the previous state as `state`. The result is the new state
 *     first          patterns: a message for which this is true, then one within within_ms for which `then` is true,
 *                    if that is given, and none in between for which `without` is true
 *
 * Results are objects. `set` adds fields to them; with `make` they have only those fields. The result of a window
 * begins with key, start and end. A pair has a message under each side's name, and a pattern with `then` has them under
 * first and then. `having` and subjects refer to the result. Times are in milliseconds since 1970.
 */
#include "addons/bus/rules/expr.h"

#define RULE_SETS_MAX    32
#define RULE_ROUTES_MAX  16
#define RULE_SOURCES_MAX 8
#define RULE_WORDS_MAX   8    /* Words of a command. */
#define RULE_PARTS_MAX   16   /* Parts of a subject with {fields}. */
#define RULE_OVERLAP_MAX 1000 /* Sliding windows that contain one message. */
#define RULE_LONGEST_MS  (INT64_C(366) * 86400000)

/* In `set`, a field and its expression. In a route, a subject and its condition. */
struct rule_pair {
    struct bytes name, text;
};

struct rule_text { /* The rule as written. Omitted fields are empty, 0 or false. */
    struct bytes where, time, key;
    struct rule_pair sets[RULE_SETS_MAX];
    uint32_t sets_n;
    bool make;
    struct rule_pair folds[RULE_SETS_MAX];
    uint32_t folds_n;
    int64_t size_ms, every_ms, gap_ms;
    struct bytes top;
    struct rule_pair sides[2]; /* The name and condition of each side of a join. */
    bool once;                 /* one pair for each key and window */
    struct bytes first, then, without;
    int64_t within_ms;
    struct bytes having;
    struct rule_pair routes[RULE_ROUTES_MAX]; /* The first match wins. */
    uint32_t routes_n;
    struct bytes to;   /* The default subject; {country} inserts a field of the result. */
    struct bytes call; /* A subject template for an RPC call, whose response becomes the result. */
    struct bytes words[RULE_WORDS_MAX]; /* A command of `kith`, also with {fields}. */
    uint32_t words_n;
    struct bytes late_to; /* Subject for late messages and those with invalid times. */
    int64_t late_ms;      /* Allowed lateness of out-of-order messages. */
    int64_t ahead_ms;     /* How far a message's time may be in the future. */
    int64_t idle_ms; /* A source that is silent for this long no longer holds back the watermark. */
};

enum rule_mode { RULE_EACH, RULE_WINDOW, RULE_TOP, RULE_JOIN, RULE_PATTERN, RULE_STATE };

struct rule_part { /* Part of a template: literal text or an expression. */
    struct bytes text;
    const struct expr *value;
};

struct rule_target {
    const struct expr *when; /* NULL: always */
    struct rule_part parts[RULE_PARTS_MAX];
    uint32_t parts_n;
};

struct rule {
    enum rule_mode mode;
    struct rule_text text;
    struct expr_scope messages; /* Scope of expressions on input messages. */
    struct expr_scope bases;    /* Scope of results before `set`. */
    struct expr_scope results;
    struct expr_scope *set_scope; /* The scope of `set`: `messages` or `bases`. */
    const struct expr *where, *time, *key, *top, *sides[2], *first, *then, *without, *having;
    const struct expr *sets[RULE_SETS_MAX], *folds[RULE_SETS_MAX];
    struct rule_target targets[RULE_ROUTES_MAX + 1];
    uint32_t targets_n;
    struct rule_target call, words[RULE_WORDS_MAX];
};

struct rule_error {
    const char *key; /* where, set.total, pattern.first, ...; in the arena */
    size_t at;       /* Byte offset in that key's text. */
    const char *why;
};

/* Compiles a rule into `mem`. Returns 0, or 1 with *error set. The strings of `text` must outlive the rule, and *ret
 * must not be moved. */
int rule_compile(struct rule *ret, const struct rule_text *text, struct arena *mem,
                 struct rule_error *error);

#endif
