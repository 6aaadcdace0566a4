#ifndef KITH_TRUST_AUDIT_CHECK_H
#define KITH_TRUST_AUDIT_CHECK_H
/*
 * Verifies one host's audit log, which is a hash chain of lines. A head is a signed statement of the number and hash of
 * one line (audit_head.h). The check reads the log once and reports the first bad line.
 *
 * Changed or removed lines are detected by the lines' own numbers and hashes. Lines rewritten with new hashes are
 * detected by the heads in the log, or, if those were replaced too, by the heads that other hosts hold. A head shows
 * only that some line since the last good head differs, so the first such line is reported.
 *
 * Truncation at the end is detected by a head that another host holds, and at the beginning by the last `rotate` line.
 * A line that was signed again has a head that is newer than the head of a later line.
 *
 * With `since`, the check starts at the last line before that time, so lines after a known break can be verified.
 */
#include "core/audit/audit_head.h"

struct audit_check {         /* zero-initialize before use */
    struct audit_time since; /* set before any call; empty to check the whole log */
    /* Still skipping lines older than `since`; at least one line was skipped. */
    bool skipping, skipped;
    struct audit_head *external; /* heads from outside the log, sorted by line number; owned */
    uint32_t external_n, next_external;
    struct audit_chain end;
    uint64_t first_line; /* number of the first line; 0 if none was read */
    uint64_t unreadable; /* count of lines that could not be parsed */
    /* The first retained line, according to the last `rotate` line; 0 if there was none. */
    uint64_t kept_from;
    bool broken; /* the last line's `prev` is not the hash of the line before it */
    /* If broken: the hash that the last line would have with the correct `prev`. */
    struct key32 repaired_hash;
    struct audit_head latest;  /* the most recently signed valid head */
    uint64_t latest_from;      /* first line that the last checked head added to the signed range */
    uint64_t heads, signed_to; /* number of valid heads, and the last line that they cover */
    uint64_t external_to;      /* last line that an external head covers */
    uint64_t bad_line;         /* the first bad line; 0 if none so far */
    struct buf why;            /* describes the bad line */
};

void audit_check_deinit(struct audit_check *c);

/* Adds a head of this log that was stored elsewhere. Add all such heads before the first line. */
void audit_check_add_head(struct audit_check *c, const struct audit_head *head);
void audit_check_line(struct audit_check *c, struct bytes text);
/* Runs the final checks. Call after the last line. */
void audit_check_end(struct audit_check *c);

#endif
