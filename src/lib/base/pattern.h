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

#define TOPIC_MAX_BYTES 255 /* for both topics and patterns */
#define TOPIC_MAX_WORDS 63  /* one bit each, and one for the end */

struct topic { /* points into the text it was split from */
    struct bytes words[TOPIC_MAX_WORDS];
    uint32_t words_n;
    struct bytes cluster; /* the origin; empty: the local cluster */
};

struct pattern {
    uint8_t text[TOPIC_MAX_BYTES]; /* the words, concatenated without separators */
    uint8_t end[TOPIC_MAX_WORDS];  /* end offset of each word in `text` */
    uint8_t words_n;               /* consecutive `#` count as one */
    uint64_t hash_mask, star_mask; /* bit i is set if word i is `#` or `*`, respectively */
    uint8_t cluster_offset;        /* offset after the last @ in `text`; 0: no @ */
};

enum {
    PATTERN_TOO_LONG = 1,
    PATTERN_TOO_MANY_WORDS = 2,
    PATTERN_WILDCARD = 3,
    PATTERN_CONTROL_CHAR = 4
};

/* Returns the message for an error code, or NULL for 0. */
const char *pattern_strerror(int result);

/* The parsers return 0, PATTERN_TOO_LONG, PATTERN_TOO_MANY_WORDS or PATTERN_CONTROL_CHAR (refused because topics are
 * displayed). topic_split() also returns PATTERN_WILDCARD for a word that is `*` or `#`. */
int topic_split(struct topic *ret, struct bytes text);
/* Splits a remote cluster's topic, TOPIC@CLUSTER. Also returns PATTERN_WILDCARD if there is no @. */
int topic_split_remote(struct topic *ret, struct bytes text);
int pattern_parse(struct pattern *ret, struct bytes text);

bool pattern_match(const struct pattern *p, const struct topic *t);
/* If `text` is PATTERN@`cluster` or PATTERN@*, sets *ret to the part before the @. Otherwise returns false. */
bool pattern_strip_cluster(struct bytes text, struct bytes cluster, struct bytes *ret);

#endif
