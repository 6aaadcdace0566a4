#ifndef KITH_RULES_RULE_RUN_H
#define KITH_RULES_RULE_RUN_H
/*
 * A rule that runs: driven by messages with their time, without a clock of its own; the same calls give the same
 * results.
 *
 * Time is that of the messages. It is as far as the latest message of the source that is furthest behind, less
 * late_ms; a window is over, and a pattern's time is up, once it is there. A source from which nothing came for
 * idle_ms counts no more; when all are silent time goes on by the clock. What comes for a window that is over is
 * late, and what is more than ahead_ms in the future is wrong: both go to late_to and change nothing else.
 *
 * A message that is no JSON is passed over, and one without its key, if there is one. What is remembered is bounded
 * by RULE_MEMORY_MAX: beyond, messages that need more are late, too.
 *
 * Each result has an id that follows from the messages that it is of, so that one made again can be known.
 */
#include "bus/rules/rule.h"

#define RULE_MEMORY_MAX (256u << 20)
#define RULE_HELD_MAX                                                                              \
    1000 /* messages that a window keeps, to join or as the greatest: of more the first count */

struct rule_message {
    uint32_t source; /* below RULE_SOURCES_MAX */
    uint64_t seq;    /* rises in each source */
    int64_t at_ms;   /* when it was stored: its time, unless the rule says where that is */
    struct bytes subject, payload;
};

struct rule_result { /* borrowed until the next call */
    const char *id;
    struct bytes subject; /* empty: the rule has no `to` */
    struct bytes payload;
    struct bytes call; /* who is asked first; empty: nobody */
    struct bytes words[RULE_WORDS_MAX];
    uint32_t words_n;
    bool late; /* no result, but a message as it was */
};

struct rule_counts {
    uint64_t taken, no_json, no_key, matched, results, late, wrong_time, full;
    size_t panes, bytes; /* now */
};

struct rule_run;

/* The rule is borrowed; results go to `emit`. */
struct rule_run *rule_run_new(const struct rule *rule, uint32_t sources, int64_t now_ms,
                              void (*emit)(void *arg, const struct rule_result *r), void *arg);
void rule_run_free(struct rule_run *run); /* may be given NULL */

void rule_run_take(struct rule_run *run, const struct rule_message *m, int64_t now_ms);
/* Without a message; wanted at rule_run_due(), INT64_MAX: never. */
void rule_run_tick(struct rule_run *run, int64_t now_ms);
int64_t rule_run_due(struct rule_run *run, int64_t now_ms);

struct rule_counts rule_run_counts(const struct rule_run *run);

/* All that it remembers, for another that goes on with the same rule. Not 0: these bytes are no such thing, and the run
 * can only be freed. */
void rule_run_save(struct rule_run *run, struct buf *out);
int rule_run_load(struct rule_run *run, struct bytes in, int64_t now_ms);

#endif
