#ifndef KITH_RULES_RULE_RUN_INTERNAL_H
#define KITH_RULES_RULE_RUN_INTERNAL_H
/* What the parts of a running rule share: time (rule_run.c), windows and patterns (rule_window.c, rule_pattern.c),
 * states (rule_fold.c), results (rule_result.c), and persistence (rule_state.c). */
#include "addons/bus/rules/rule_pane.h"
#include "addons/bus/rules/rule_run.h"

struct source {
    bool any;         /* A message with a valid time has arrived. */
    int64_t time_ms;  /* The highest event time so far. */
    int64_t heard_ms; /* Clock time of the last message. */
};

struct rule_run {
    const struct rule *rule;
    void (*emit)(void *arg, const struct rule_result *r);
    void *arg;
    struct source sources[RULE_SOURCES_MAX];
    uint32_t sources_n;
    int64_t time_ms;
    struct panes panes;
    struct rule_counts counts;
    struct arena mem;                     /* Scratch space for one call. */
    struct buf object;                    /* The result being built. */
    struct value fields[JSON_FIELDS_MAX]; /* Of the current message. */
};

/* The message being processed, whose fields are in run->fields. */
struct current {
    struct held m;
    struct bytes key;
};

/* Returns false if all of the message's windows are closed. */
bool window_take(struct rule_run *run, const struct current *c);
/* Emits the results and frees the pane. */
void window_close(struct rule_run *run, struct pane *pane);

void pattern_take(struct rule_run *run, const struct current *c);
void pattern_close(struct rule_run *run, struct pane *pane);

void fold_take(struct rule_run *run, const struct current *c);
/* Parses a message into run->fields. Returns false if it is not JSON. */
bool message_pick(struct rule_run *run, const struct held *m);

/* Add the current message to a window's aggregates; merge those of two windows; get an aggregate's result. */
void tally_take(struct rule_run *run, struct tally *tallies, int64_t at_ms);
void tally_merge(struct rule_run *run, struct tally *to, const struct tally *from);
struct value tally_value(const struct expr_tally *t, const struct tally *tally);

/* The sources of a result. `pane` is NULL for a stateless rule. */
struct made_of {
    const struct pane *pane;
    const struct held *a, *b; /* may be NULL */
};
void result_make(struct rule_run *run, const struct made_of *of, struct bytes base);
/* Appends members to a JSON object: each name with the value of its expression. */
void object_put(struct rule_run *run, struct buf *out, const struct rule_pair *names,
                const struct expr *const *values, uint32_t n, const struct value *fields,
                const struct value *tallies);
void result_late(struct rule_run *run, const struct held *m);

#endif
