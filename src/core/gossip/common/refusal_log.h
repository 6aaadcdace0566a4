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

#define REFUSAL_LOG_MAX   256
#define REFUSAL_LOG_AGAIN KITH_HOUR

/* Why a frame, or something in it, was refused. */
enum refusal {
    REFUSAL_GARBAGE, /* no frame of ours, or one of another cluster or version */
    REFUSAL_PAYLOAD, /* the payload is not what its kind says */
    REFUSAL_KEY,     /* a key that is not admitted sent something other than hello */
    REFUSAL_REVOKED, /* an admitted key that was revoked */
    REFUSAL_SENDER,  /* the key, or the address, belongs to another id than the envelope says */
    REFUSAL_CLONE,   /* the second of two live peers with one id */
    REFUSAL_VERB,    /* this principal may not do that */
    REFUSAL_HELLO,   /* a certificate that does not hold */
    REFUSAL_RATE,    /* more hellos than are read */
    REFUSAL_OWNER,   /* a row that its origin may not write */
    REFUSAL_ROW,     /* not a row, out of bounds, or frozen with other content */
    REFUSAL_AHEAD,   /* a row from the future */
    REFUSALS,
};

const char *refusal_name(enum refusal why); /* "clone" */

struct refusal_log_entry {
    uint64_t who; /* hash of address and reason */
    kith_time again_us;
    uint64_t since; /* refused and not named since the last line */
};

struct refusal_log { /* a zeroed one is valid and empty */
    struct refusal_log_entry entries[REFUSAL_LOG_MAX];
    uint32_t entries_n;
    uint64_t refused[REFUSALS];
    uint64_t unnamed; /* for want of an entry */
};

/* Counts; and writes the line when this address and reason have not been named within the hour. The
 * text says what is wrong and what to do; the address is put before it. `from` empty: from nowhere
 * in particular. Ports of addresses are part of `from` only where the peer itself connected. */
void refusal_log_refuse(struct refusal_log *n, struct turn *t, enum refusal why, struct bytes from,
                        const char *format, ...) __attribute__((format(printf, 5, 6)));

/* The two halves, for what is counted at once and named later. */
void refusal_log_count(struct refusal_log *n, enum refusal why);
void refusal_log_name(struct refusal_log *n, struct turn *t, enum refusal why, struct bytes from,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));

#endif
