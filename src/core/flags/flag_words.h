#ifndef KITH_FLAGS_FLAG_WORDS_H
#define KITH_FLAGS_FLAG_WORDS_H
/*
 * The encoding of a feature flag as 64-bit words in a host's lookup file, and its evaluation for a user. This is the
 * only implementation: libkith, HTTP, `kith flag get` and the counting of reports all use it.
 *
 * The words may be overwritten while they are read (daemon/store/lookup_row.h), so they are untrusted: whatever they
 * hold, no call reads out of bounds or loops forever. Needs only libc.
 *
 * Offsets count words from the start of the flag. A value consists of its bits, its string length, and the string. A
 * set is one word with an offset (32 bits) and a size (32 bits). At that offset is an array sorted by hash, with each
 * name's hash and the offset of a value that holds the name.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FLAG_SPACE "\4"     /* namespace of flag rows in the lookup file */
#define FLAG_PPM   1000000u /* 100 % of users */
#define FLAG_ARMS  4u       /* max arms: the values that an experiment compares */

enum flag_head_words {
    FLAG_AT_HEAD = 0,  /* enum flag_kind (8 bits), rule count (8), arm count (8), FLAG_HEAD_* */
    FLAG_AT_VALUE = 1, /* offset of the default value */
    FLAG_AT_SALT = 2,  /* hash salt of the rollout or experiment */
    FLAG_AT_PPM = 3,   /* its current fraction of users */
    FLAG_AT_ARMS = 4,  /* offset of each arm's value */
    FLAG_AT_RULES = FLAG_AT_ARMS + FLAG_ARMS
};

#define FLAG_HEAD_TIMED      (UINT64_C(1) << 24) /* a rule depends on the time */
#define FLAG_HEAD_EXPERIMENT (UINT64_C(1) << 25) /* participants are split among all arms */

enum flag_rule_words {
    FLAG_RULE_AT_NUMBER = 0, /* 1-based index in the specification (32 bits), ppm of users (32) */
    FLAG_RULE_AT_SALT = 1,
    FLAG_RULE_AT_FROM = 2, /* ms since 1970 */
    FLAG_RULE_AT_UNTIL = 3,
    FLAG_RULE_AT_USERS = 4, /* a set; an empty set matches all users */
    FLAG_RULE_AT_SERVICES = 5,
    FLAG_RULE_AT_VALUE = 6,
    FLAG_RULE_WORDS = 7
};

struct flag_words {
    const uint64_t *at;
    uint32_t n;
};

struct flag_context {
    const char *user, *service; /* length 0 means unknown */
    size_t user_len, service_len;
    int64_t now_ms; /* only needed if flag_is_timed() */
};

enum flag_reason {
    FLAG_REASON_STATIC,  /* the flag has one value for all users */
    FLAG_REASON_DEFAULT, /* no rule or rollout applies */
    FLAG_REASON_RULE,
    FLAG_REASON_SPLIT
};

struct flag_choice {
    uint8_t kind; /* enum flag_kind */
    bool experiment;
    enum flag_reason reason;
    uint32_t number; /* 1-based rule number, or the arm; a rollout's new value is arm 1 */
    uint64_t bits;
    uint32_t text_at, text_len;
};

/* FNV-1a. */
uint64_t flag_hash(const void *text, size_t len);

bool flag_is_timed(struct flag_words w);
/* Evaluates the flag. An unknown user matches no percentage below 100 %. Returns false if the words are not a valid
 * flag. */
bool flag_choose(struct flag_words w, const struct flag_context *who, struct flag_choice *ret);
/* Copies the value's string, truncated to fit and NUL-terminated. */
void flag_copy_text(struct flag_words w, const struct flag_choice *choice, char *ret, size_t size);

#endif
