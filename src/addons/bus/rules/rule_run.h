#ifndef KITH_RULES_RULE_RUN_H
#define KITH_RULES_RULE_RUN_H
/*
 * Runs a rule. Messages and their times drive it, and it reads no clock, so the same calls give the same results.
 *
 * It uses event time. The watermark is the time of the latest message of the source that is furthest behind, minus
 * late_ms. A window closes, and a pattern times out, when the watermark reaches its end. A source that has sent nothing
 * for idle_ms is ignored. When all sources are idle, time advances by the clock. A message for a closed window is late,
 * and one that is more than ahead_ms in the future is invalid. Both go to late_to, and change nothing else.
 *
 * A message that is not JSON is skipped, and so is one that lacks the rule's key, if the rule has one. The state is
 * bounded by RULE_MEMORY_MAX. Beyond that, messages that need more memory are also treated as late.
 *
 * Each result has an id that is derived from its source messages, so that duplicates can be recognized.
 */
#include "addons/bus/rules/rule.h"

#define RULE_MEMORY_MAX (256u << 20)
/* Messages that a window keeps for a join or `top`. Further ones are ignored. */
#define RULE_HELD_MAX 1000

struct rule_message {
    uint32_t source; /* below RULE_SOURCES_MAX */
    uint64_t seq;    /* Increases within each source. */
    int64_t at_ms;   /* When it was stored. This is its event time, unless the rule has `time`. */
    struct bytes subject, payload;
};

struct rule_result { /* borrowed until the next call */
    const char *id;
    struct bytes subject; /* empty: the rule has no `to` */
    struct bytes payload;
    struct bytes call; /* The function to call first, or empty. */
    struct bytes words[RULE_WORDS_MAX];
    uint32_t words_n;
    bool late; /* A late message, unchanged, instead of a result. */
};

struct rule_counts {
    uint64_t received, no_json, no_key, matched, results, late, wrong_time, full;
    size_t panes, bytes; /* Current values. */
};

struct rule_run;

/* The rule is borrowed; results go to `emit`. */
struct rule_run *rule_run_new(const struct rule *rule, uint32_t sources, int64_t now_ms,
                              void (*emit)(void *arg, const struct rule_result *r), void *arg);
void rule_run_free(struct rule_run *run); /* Accepts NULL. */

void rule_run_feed(struct rule_run *run, const struct rule_message *m, int64_t now_ms);
/* Advances time without a message. Call it at rule_run_deadline(), which returns INT64_MAX if nothing is pending. */
void rule_run_tick(struct rule_run *run, int64_t now_ms);
int64_t rule_run_deadline(struct rule_run *run, int64_t now_ms);

struct rule_counts rule_run_counts(const struct rule_run *run);

/* Save and restore a checkpoint, for a run of the same rule. If loading returns nonzero, the data is invalid and the
 * run can only be freed. */
void rule_run_save(struct rule_run *run, struct buf *out);
int rule_run_load(struct rule_run *run, struct bytes in, int64_t now_ms);

#endif
