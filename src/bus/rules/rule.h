#ifndef KITH_RULES_RULE_H
#define KITH_RULES_RULE_H
/*
 * A rule about messages, as people write it, and made ready to run. What it does depends on what it has:
 *
 *     nothing more  each message that `where` is true of goes on, changed by `set`
 *     size_ms       windows: what `set` counts, for each key and window. They begin each every_ms (else one behind the
 *                   other), at multiples of that since 1970; with gap_ms one ends when no message came for so long
 *     top           of each window the messages of which this is greatest
 *     sides         joins: each pair of messages of one key and window, of which one is this, and the other that
 *     folds         a state for each key: an object that each message changes. Its expressions see the message, and as
 *                   `state` what was before; the result is what is now
 *     first         patterns: a message of which this is true, then one within within_ms of which `then` is true, if it
 *                   is given; and none in between of which `without` is true
 *
 * Results are objects. `set` adds fields to them; with `make` they have these and no others. Windows begin with
 * key, start and end; pairs have a message under each side's name, and patterns with `then` under first and then.
 * `having` and subjects are about the result. Times are in milliseconds since 1970.
 */
#include "bus/rules/expr.h"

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
