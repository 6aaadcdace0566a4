#ifndef KITH_RULES_RULE_RUN_INTERNAL_H
#define KITH_RULES_RULE_RUN_INTERNAL_H
/* What the parts of a running rule share: time (rule_run.c), windows and patterns (rule_window.c, rule_pattern.c),
 * states (rule_fold.c), results (rule_result.c), and persistence (rule_state.c). */
#include "addons/bus/rules/rule_pane.h"
#include "addons/bus/rules/rule_run.h"

struct source {
    bool any;         /* something came from there */
    int64_t time_ms;  /* the latest message's */
    int64_t heard_ms; /* by the clock */
};

struct rule_run {
    const struct rule *rule;
    void (*emit)(void *arg, const struct rule_result *r);
    void *arg;
    struct source sources[RULE_SOURCES_MAX];
    uint32_t sources_n;
    int64_t time_ms; /* all before has come */
    struct panes panes;
    struct rule_counts counts;
    struct arena mem;                     /* of one call */
    struct buf object;                    /* a result that is being made */
    struct value fields[JSON_FIELDS_MAX]; /* of the message */
};

/* A message that is being looked at: `fields` of the run are its own. */
struct current {
    struct held m;
    struct bytes key;
};

/* False: it comes too late for all its windows. */
bool window_take(struct rule_run *run, const struct current *c);
void window_close(struct rule_run *run, struct pane *pane); /* results, then it is gone */

void pattern_take(struct rule_run *run, const struct current *c);
void pattern_close(struct rule_run *run, struct pane *pane);

void fold_take(struct rule_run *run, const struct current *c);
/* The fields of a message, to run->fields. False: it is no JSON. */
bool message_pick(struct rule_run *run, const struct held *m);

/* What a message counts in a window, and two windows that become one. */
void tally_take(struct rule_run *run, struct tally *tallies, int64_t at_ms);
void tally_merge(struct rule_run *run, struct tally *to, const struct tally *from);
struct value tally_value(const struct expr_tally *t, const struct tally *tally);

/* What a result is of, besides its payload; pane: NULL for a message by itself. */
struct made_of {
    const struct pane *pane;
    const struct held *a, *b; /* may be NULL */
};
void result_make(struct rule_run *run, const struct made_of *of, struct bytes base);
/* Members of an object that is being written: each name with the value that its expression has. */
void object_put(struct rule_run *run, struct buf *out, const struct rule_pair *names,
                const struct expr *const *values, uint32_t n, const struct value *fields,
                const struct value *tallies);
void result_late(struct rule_run *run, const struct held *m);

#endif
