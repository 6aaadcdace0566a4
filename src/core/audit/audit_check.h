#ifndef KITH_TRUST_AUDIT_CHECK_H
#define KITH_TRUST_AUDIT_CHECK_H
/*
 * Verifies one host's audit log. It reads the log once and reports the first bad line. It detects lines that were:
 *
 *   changed, removed   by the lines' own numbers and hashes
 *   rewritten          with new hashes, by the heads in the log; with new heads too, by those that other hosts hold.
 *                      A head shows only that some line since the last good head differs, so the first one is reported
 *   truncated          at the end, by a head that another host holds; at the beginning, by the last `rotate` line
 *   signed again       by a head that is newer than the head of a later line
 *
 * With `since`, the check starts at the last line before that time, so lines after a known break can be verified.
 */
#include "core/audit/audit_head.h"

struct audit_check {         /* a zeroed one is valid */
    struct audit_time since; /* set before all else; empty: from the beginning */
    bool passes, passed;     /* lines before then: it is still among them; there were some */
    struct audit_head *held; /* elsewhere, by number */
    uint32_t held_n, held_at;
    struct audit_chain end;
    uint64_t first;      /* the number of the first line; 0: none was read */
    uint64_t unreadable; /* lines before it */
    uint64_t kept_from;
    bool broken;               /* the last line has not the hash of the one before, */
    struct key32 mended;       /* and with that it would have this one itself */
    struct audit_head latest;  /* of the good heads, the one that was signed last, */
    uint64_t latest_from;      /* and the first line that it added */
    uint64_t heads, signed_to; /* good heads, and the last line that they cover; */
    uint64_t held_to;          /* that those from elsewhere cover */
    uint64_t bad;              /* the first bad line; 0: none so far */
    struct buf why;            /* a sentence about it */
};

void audit_check_deinit(struct audit_check *c);

/* A head of this log from elsewhere; all of them before the first line. */
void audit_check_hold(struct audit_check *c, const struct audit_head *head);
void audit_check_line(struct audit_check *c, struct bytes text);
/* There are no more. */
void audit_check_end(struct audit_check *c);

#endif
