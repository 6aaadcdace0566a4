#ifndef KITH_BASE_PATTERN_H
#define KITH_BASE_PATTERN_H
/*
 * Topics and subscription patterns, as in AMQP 0-9-1 topic exchanges. A topic is a sequence of words with separators.
 * In a pattern, the word `*` matches exactly one word, and `#` matches zero or more. `.` and `/` are equivalent
 * separators, so `load/eu/db` and `load.eu.db` are one topic, and `load/#` matches `load.eu`. The empty topic has no
 * words. `a..b` has three, of which the second is empty.
 *
 * Messages from other clusters have their own topics: orders.new@eu. A pattern matches these only if it ends in @ and
 * the cluster, or in @*. Otherwise it matches this cluster's topics, in which @ is an ordinary character.
 *
 * A match is one pass over the topic's words, with the set of reachable pattern words in one integer (the shift-and
 * automaton of Baeza-Yates and Gonnet, 1992, with `#` as a loop). There is no backtracking: any pattern, even with many
 * `#`, takes at most words(topic) * words(pattern) word comparisons.
 */
#include "lib/base/bytes.h"

#define TOPIC_MAX_BYTES 255 /* of a topic and of a pattern */
#define TOPIC_MAX_WORDS 63  /* one bit each, and one for the end */

struct topic { /* points into the text it was split from */
    struct bytes words[TOPIC_MAX_WORDS];
    uint32_t words_n;
    struct bytes cluster; /* that it comes from; empty: this one */
};

struct pattern {
    uint8_t text[TOPIC_MAX_BYTES]; /* its words, one after the other */
    uint8_t end[TOPIC_MAX_WORDS];  /* where in the text each word ends */
    uint8_t words_n;               /* repeated `#` are one */
    uint64_t any, one;             /* bits of the words that are `#` and `*` */
    uint8_t at;                    /* where in the text its last @ is, and one more; 0: nowhere */
};

enum { PATTERN_TOO_LONG = 1, PATTERN_TOO_MANY_WORDS = 2, PATTERN_WILD = 3, PATTERN_BYTES = 4 };

/* What is wrong, for people; NULL for 0. */
const char *pattern_problem(int result);

/* 0, or PATTERN_TOO_LONG, PATTERN_TOO_MANY_WORDS, PATTERN_BYTES (control characters: topics are shown to people);
 * topic_split also PATTERN_WILD (a word that is `*` or `#`, which only patterns may have). */
int topic_split(struct topic *ret, struct bytes text);
/* Of another cluster: TOPIC@CLUSTER. PATTERN_WILD: there is no @. */
int topic_split_remote(struct topic *ret, struct bytes text);
int pattern_parse(struct pattern *ret, struct bytes text);

bool pattern_match(const struct pattern *p, const struct topic *t);
/* PATTERN@CLUSTER, or PATTERN@*: what is in front of the @. False: it is about other clusters, or this one. */
bool pattern_of_cluster(struct bytes text, struct bytes cluster, struct bytes *ret);

#endif
