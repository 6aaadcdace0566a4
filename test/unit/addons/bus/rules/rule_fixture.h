#ifndef KITH_TEST_RULE_FIXTURE_H
#define KITH_TEST_RULE_FIXTURE_H
/* A fixture that runs a stream rule and collects its output. */
#include "addons/bus/rules/rule_run.h"

struct rule_fixture {
    struct arena mem;
    struct rule rule;
    struct rule_run *run;
    struct buf out; /* a line for each result: SUBJECT PAYLOAD */
    struct buf ids; /* their ids, each followed by a space */
    uint64_t seq;
    int64_t now_ms;
};

/* Fails the test if the rule is invalid. The fixture must not be moved afterwards. */
void rule_fixture_init(struct rule_fixture *t, const struct rule_text *text, uint32_t sources);
void rule_fixture_deinit(struct rule_fixture *t);

void rule_fixture_feed(struct rule_fixture *t, uint32_t source, int64_t at_ms, const char *payload);
void rule_fixture_advance(struct rule_fixture *t, int64_t ms); /* advances time without messages */
/* Asserts that the output since the previous call equals `lines`. */
void rule_fixture_expect(struct rule_fixture *t, const char *lines);
/* Saves and restores the rule's state, as if another process had taken over. */
void rule_fixture_fail_over(struct rule_fixture *t);

#endif
