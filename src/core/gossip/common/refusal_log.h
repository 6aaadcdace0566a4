#ifndef KITH_GOSSIP_REFUSAL_LOG_H
#define KITH_GOSSIP_REFUSAL_LOG_H
/*
 * Logs the senders of refused frames, once an hour for each address and reason, and counts the rest. So a host with a
 * wrong token can be found, and a flood of garbage causes one line.
 *
 * It tracks at most REFUSAL_LOG_MAX pairs of address and reason. Beyond that, a new pair replaces the one whose hour
 * ends first, if that hour is over. Otherwise the new pair is only counted.
 */
#include "core/state/turn.h"

#define REFUSAL_LOG_MAX      256
#define REFUSAL_LOG_INTERVAL KITH_HOUR

/* Why a frame, or something in it, was refused. */
enum refusal {
    REFUSAL_GARBAGE,    /* not a Kith frame, or from another cluster or version */
    REFUSAL_PAYLOAD,    /* the payload is invalid for its message kind */
    REFUSAL_KEY,        /* a key that is not admitted sent something other than hello */
    REFUSAL_REVOKED,    /* an admitted key that was revoked */
    REFUSAL_SENDER,     /* the key or address does not belong to the id in the envelope */
    REFUSAL_CLONE,      /* the second of two live peers with one id */
    REFUSAL_VERB,       /* the principal may not send this request */
    REFUSAL_HELLO,      /* an invalid certificate */
    REFUSAL_RATE,       /* the rate limit for hellos is exceeded */
    REFUSAL_OWNER,      /* a row that its origin may not write */
    REFUSAL_ROW,        /* malformed, out of bounds, or a change to an immutable row */
    REFUSAL_FUTURE_ROW, /* a row with a future timestamp */
    REFUSAL_COUNT,
};

const char *refusal_name(enum refusal why); /* for example "clone" */

struct refusal_log_entry {
    uint64_t key; /* hash of the address, reason and format string */
    kith_time next_log_us;
    uint64_t suppressed; /* refusals not logged since the last line */
};

struct refusal_log { /* valid and empty when zeroed */
    struct refusal_log_entry entries[REFUSAL_LOG_MAX];
    uint32_t entries_n;
    uint64_t refused[REFUSAL_COUNT];
    uint64_t unlogged; /* not logged because the table was full */
};

/* Counts a refusal, and logs it unless the same address, reason and format were logged within the hour. The message
 * should state the problem and the fix; the address is prepended. `from` is empty if the sender is unknown, and
 * includes a port only for outbound connections. */
void refusal_log_record(struct refusal_log *rl, struct turn *t, enum refusal why, struct bytes from,
                        const char *format, ...) __attribute__((format(printf, 5, 6)));

/* The two halves of refusal_log_record(), for counting immediately and logging later. */
void refusal_log_count(struct refusal_log *rl, enum refusal why);
void refusal_log_write(struct refusal_log *rl, struct turn *t, enum refusal why, struct bytes from,
                       const char *format, ...) __attribute__((format(printf, 5, 6)));

#endif
