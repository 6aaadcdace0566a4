#ifndef KITH_FLAGS_FLAG_WORDS_H
#define KITH_FLAGS_FLAG_WORDS_H
/*
 * A feature flag as the 64-bit words in a host's lookup file, and its evaluation for a user. This is the only
 * implementation: libkith, HTTP, `kith flag get` and the counting of reports all use it.
 *
 * The words may be overwritten while they are read (daemon/store/lookup_row.h), so none is trusted: whatever they hold,
 * no call reads out of bounds or loops forever. Needs only libc.
 *
 * A place is an offset in words from the first. A value is its bits, the length of its text, and the text. A set is a
 * word with its place (32 bits) and size (32 bits). At that place each name has its hash and the place of a value with
 * its text, sorted by hash.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FLAG_SPACE "\4"     /* the namespace of their rows in the lookup file */
#define FLAG_PPM   1000000u /* all users */
#define FLAG_ARMS  4u       /* values that a trial compares */

enum flag_head_words {
    FLAG_AT_HEAD = 0,  /* enum flag_kind (8 bits), rules (8), arms (8), the bits below */
    FLAG_AT_VALUE = 1, /* place of the flag's own value */
    FLAG_AT_SALT = 2,  /* of the trial */
    FLAG_AT_PPM = 3,   /* the share of users that it has now */
    FLAG_AT_ARMS = 4,  /* place of the value of each arm */
    FLAG_AT_RULES = FLAG_AT_ARMS + FLAG_ARMS
};

#define FLAG_HEAD_TIMED      (UINT64_C(1) << 24) /* a rule depends on the time */
#define FLAG_HEAD_EXPERIMENT (UINT64_C(1) << 25) /* its share is split among all arms */

enum flag_rule_words {
    FLAG_RULE_AT_NUMBER = 0, /* from 1, as it was written (32 bits), and its share (32) */
    FLAG_RULE_AT_SALT = 1,
    FLAG_RULE_AT_FROM = 2, /* ms since 1970 */
    FLAG_RULE_AT_UNTIL = 3,
    FLAG_RULE_AT_USERS = 4, /* a set; an empty one has everybody */
    FLAG_RULE_AT_SERVICES = 5,
    FLAG_RULE_AT_VALUE = 6,
    FLAG_RULE_WORDS = 7
};

struct flag_words {
    const uint64_t *at;
    uint32_t n;
};

struct flag_asker {
    const char *user, *service; /* of no length: not known */
    size_t user_len, service_len;
    int64_t now_ms; /* is only looked at if flag_is_timed() */
};

enum flag_reason {
    FLAG_REASON_STATIC,  /* the flag has one value for everybody */
    FLAG_REASON_DEFAULT, /* nothing else holds */
    FLAG_REASON_RULE,
    FLAG_REASON_TRIAL
};

struct flag_choice {
    uint8_t kind; /* enum flag_kind */
    bool experiment;
    enum flag_reason reason;
    uint32_t number; /* of the rule, from 1; or the arm, where a roll-out's new value is 1 */
    uint64_t bits;
    uint32_t text_at, text_len;
};

/* FNV-1a. */
uint64_t flag_hash(const void *text, size_t len);

bool flag_is_timed(struct flag_words w);
/* Users who are not known are in no share but that of all. False: the words are no flag. */
bool flag_choose(struct flag_words w, const struct flag_asker *who, struct flag_choice *ret);
/* Copies as much of the value's text as fits, and a zero. */
void flag_copy_text(struct flag_words w, const struct flag_choice *choice, char *ret, size_t size);

#endif
