#ifndef KITH_AUDIT_AUDIT_VERIFIER_H
#define KITH_AUDIT_AUDIT_VERIFIER_H
/*
 * Verifies the audit logs of several hosts, one after the other, and collects a verdict for each. It assigns lines and
 * heads (signed statements of a line's number and hash) to their logs. audit_check.h verifies each log.
 */
#include "core/audit/audit_check.h"

struct audit_verifier { /* zero-initialize, then optionally set check.since */
    bool multi_host;    /* the lines of several hosts follow each other, as in an export */
    /* Called for a valid log if no trusted head covers any of its lines. Required if trusted_n is not 0. */
    void (*on_uncovered)(struct bytes host);

    struct audit_head *heads; /* heads supplied from outside the logs, for all hosts */
    size_t heads_n;
    size_t trusted_n; /* set by the caller: the first trusted_n heads come from the user */

    bool reading; /* a log is in progress; `current` and `check` belong to it */
    struct audit_verdict current;
    struct audit_check check;

    struct audit_verdict *verdicts;
    uint32_t verdicts_n;
    struct arena mem;
};

void audit_verifier_deinit(struct audit_verifier *v);

/* Adds heads for the logs that begin later. False: one of the notes is not a head with a valid signature. */
bool audit_verifier_add_heads(struct audit_verifier *v, struct bytes notes);

/* Begins the log of a known host. Without this call, the first valid line begins a log. */
void audit_verifier_begin_log(struct audit_verifier *v, const struct ulid *node, struct bytes host);
/* `lines` must hold only complete lines. */
void audit_verifier_add_lines(struct audit_verifier *v, struct bytes lines);
/* Adds the current log's verdict. `obstacle` is the reason why the log cannot be verified to its end, or NULL. */
void audit_verifier_end_log(struct audit_verifier *v, const char *obstacle);

/* Adds a bad verdict for each host that has a head, but no log: it was truncated before its first line. */
void audit_verifier_add_missing(struct audit_verifier *v);

#endif
