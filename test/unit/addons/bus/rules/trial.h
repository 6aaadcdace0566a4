#ifndef KITH_TEST_RULES_TRIAL_H
#define KITH_TEST_RULES_TRIAL_H
/* A rule that runs in a test, and what comes of it. */
#include "addons/bus/rules/rule_run.h"

struct trial {
    struct arena mem;
    struct rule rule;
    struct rule_run *run;
    struct buf out; /* a line for each result: SUBJECT PAYLOAD */
    struct buf ids; /* their ids, with a blank behind each */
    uint64_t seq;
    int64_t now_ms;
};

/* Fails the test if the rule is wrong. The trial may not be moved. */
void trial_begin(struct trial *t, const struct rule_text *text, uint32_t sources);
void trial_end(struct trial *t);

void trial_take(struct trial *t, uint32_t source, int64_t at_ms, const char *payload);
void trial_skip(struct trial *t, int64_t ms); /* nothing comes for so long */
/* All since the last time. */
void trial_gave(struct trial *t, const char *lines);
/* As if another had taken over what this one remembers. */
void trial_hand_over(struct trial *t);

#endif
