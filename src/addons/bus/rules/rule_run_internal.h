#ifndef KITH_RULES_RULE_RUN_INTERNAL_H
#define KITH_RULES_RULE_RUN_INTERNAL_H
/* What the parts of a running rule share: time (rule_run.c), windows and patterns (rule_window.c, rule_pattern.c),
 * states (rule_fold.c), results (rule_result.c), and persistence (rule_state.c). */
#include "addons/bus/rules/rule_pane.h"
#include "addons/bus/rules/rule_run.h"

struct source {
    bool has_time;       /* A message with a valid time has arrived. */
    int64_t time_ms;     /* The highest event time so far. */
    int64_t received_ms; /* Clock time of the last message. */
};

struct rule_run {
    const struct rule *rule;
    void (*emit)(void *arg, const struct rule_result *r);
    void *arg;
    struct source sources[RULE_SOURCES_MAX];
    uint32_t sources_n;
    int64_t watermark_ms;
    struct panes panes;
    struct rule_counts counts;
    struct arena mem;                     /* Scratch space for one call. */
    struct buf object;                    /* The result being built. */
    struct value fields[JSON_FIELDS_MAX]; /* Of the current message. */
};

/* The message being processed, whose fields are in run->fields. */
struct current_message {
    struct held_message m;
    struct bytes key;
};

/* Returns false if all of the message's windows are closed. */
bool window_on_message(struct rule_run *run, const struct current_message *c);
/* Emits the results and frees the pane. */
void window_close(struct rule_run *run, struct pane *pane);

void pattern_on_message(struct rule_run *run, const struct current_message *c);
void pattern_close(struct rule_run *run, struct pane *pane);

void fold_on_message(struct rule_run *run, const struct current_message *c);
/* Parses a message into run->fields. Returns false if it is not JSON. */
bool message_parse_fields(struct rule_run *run, const struct held_message *m);

/* Add the current message to a window's aggregates; merge those of two windows; get an aggregate's result. */
void aggregates_add(struct rule_run *run, struct aggregate *aggs, int64_t at_ms);
void aggregates_merge(struct rule_run *run, struct aggregate *to, const struct aggregate *from);
struct value aggregate_value(const struct expr_aggregate *def, const struct aggregate *agg);

/* The sources of a result. `pane` is NULL for a stateless rule. */
struct result_source {
    const struct pane *pane;
    const struct held_message *a, *b; /* may be NULL */
};
/* Applies `set` to the JSON object `base`, and emits the result unless `having` or the routes exclude it. */
void result_emit(struct rule_run *run, const struct result_source *src, struct bytes base);
/* Appends members to a JSON object: each name with the value of its expression. */
void object_put(struct rule_run *run, struct buf *out, const struct rule_pair *names,
                const struct expr *const *values, uint32_t n, const struct value *fields,
                const struct value *aggs);
void result_emit_late(struct rule_run *run, const struct held_message *m);

#endif
