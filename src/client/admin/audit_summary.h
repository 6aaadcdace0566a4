#ifndef KITH_ADMIN_AUDIT_SUMMARY_H
#define KITH_ADMIN_AUDIT_SUMMARY_H
/*
 * Consumers of audit log lines (client/admin/audit_logs.h) that summarize the logs of several hosts. Each `_add`
 * function is an audit_consumer, and ignores invalid lines. A zeroed struct is empty.
 */
#include "core/audit/audit_line.h"

/* The newest lines. It holds at most about twice as many as are wanted. */
struct audit_newest {
    size_t wanted; /* the caller sets it */
    struct audit_line *lines;
    size_t count, capacity;
    bool more; /* older lines were dropped */
};

int audit_newest_add(void *newest, struct bytes lines);
/* Leaves at most the wanted lines, the newest first. */
void audit_newest_finish(struct audit_newest *n);
void audit_newest_deinit(struct audit_newest *n);

/* Counts the places where a host's line numbers are not consecutive, and reports the first on stderr. */
struct audit_gaps {
    struct ulid node; /* host of the previous line */
    uint64_t number;  /* number of the previous line */
    uint32_t count;
};

int audit_gaps_add(void *gaps, struct bytes lines);

/* Adds up the lines about transfers between clusters, grouped by cluster, result, object, rule and location. */
struct audit_transfers;

struct audit_transfers *audit_transfers_new(void);
void audit_transfers_free(struct audit_transfers *t);
int audit_transfers_add(void *transfers, struct bytes lines);
/* Returns the totals, sorted by the grouping fields. They are freed with `t`. */
struct residency_report audit_transfers_report(struct audit_transfers *t);

#endif
