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
#define RULE_WORDS_MAX   8    /* of a command */
#define RULE_PARTS_MAX   16   /* of a subject with {fields} */
#define RULE_OVERLAP_MAX 1000 /* windows that a message is in */
#define RULE_LONGEST_MS  (INT64_C(366) * 86400000)

struct rule_pair { /* of a set: a field and its value; of a route: a condition and its subject */
    struct bytes name, text;
};

struct rule_text { /* empty, 0 or false: not given */
    struct bytes where, time, key;
    struct rule_pair sets[RULE_SETS_MAX];
    uint32_t sets_n;
    bool make;
    struct rule_pair folds[RULE_SETS_MAX];
    uint32_t folds_n;
    int64_t size_ms, every_ms, gap_ms;
    struct bytes top;
    struct rule_pair sides[2]; /* the sides' names */
    bool once;                 /* one pair for each key and window */
    struct bytes first, then, without;
    int64_t within_ms;
    struct bytes having;
    struct rule_pair routes[RULE_ROUTES_MAX]; /* the first that is true */
    uint32_t routes_n;
    struct bytes to;   /* else: a subject, in which {country} is a field of the result */
    struct bytes call; /* such a subject, which is asked: what it answers goes on */
    struct bytes words[RULE_WORDS_MAX]; /* a command of `kith`, in which {id} is a field, too */
    uint32_t words_n;
    struct bytes late_to; /* what came too late, or from the future */
    int64_t late_ms;      /* for which windows wait for messages that others have overtaken */
    int64_t ahead_ms;     /* by how much a message's clock may be wrong */
    int64_t idle_ms;      /* after which nobody waits for a source that is silent */
};

enum rule_mode { RULE_EACH, RULE_WINDOW, RULE_TOP, RULE_JOIN, RULE_PATTERN, RULE_STATE };

struct rule_part { /* of a subject: a text, or a value */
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
    struct expr_scope messages; /* what each expression is about */
    struct expr_scope bases;    /* results before `set` */
    struct expr_scope results;
    struct expr_scope *sets_of; /* messages, or bases */
    const struct expr *where, *time, *key, *top, *sides[2], *first, *then, *without, *having;
    const struct expr *sets[RULE_SETS_MAX], *folds[RULE_SETS_MAX];
    struct rule_target targets[RULE_ROUTES_MAX + 1];
    uint32_t targets_n;
    struct rule_target call, words[RULE_WORDS_MAX];
};

struct rule_error {
    const char *key; /* where, set.total, pattern.first, ...; in the arena */
    size_t at;       /* bytes from the beginning of its text */
    const char *why;
};

/* 0; or 1 and *error. All in `mem`; texts are borrowed for as long. `ret` may not be moved. */
int rule_prepare(struct rule *ret, const struct rule_text *text, struct arena *mem,
                 struct rule_error *error);

#endif
