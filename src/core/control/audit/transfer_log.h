#ifndef KITH_CONTROL_TRANSFER_LOG_H
#define KITH_CONTROL_TRANSFER_LOG_H
/*
 * Aggregates the data transfers to other clusters for the audit log: what was sent, and what a data residency rule
 * withheld. The gateway host that makes the decision logs it.
 *
 * Thousands of messages may be sent in a second, so there is one line a minute for each object and cluster. Beyond
 * TRANSFER_LOG_MAX objects in a minute, the remaining objects of each kind are counted together as `KIND:*`.
 */
#include "core/audit/audit_line.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

#define TRANSFER_LOG_INTERVAL KITH_MIN
#define TRANSFER_LOG_MAX      1024u

struct transfer_log_item {
    struct bytes cluster, location; /* the destination cluster and its location */
    const char *kind;               /* service, key, topic, stream, queue or role */
    struct bytes name;
    struct bytes rule; /* the rule that allowed or withheld the transfer */
    bool withheld;
    uint32_t count; /* number of messages; 0 means 1 */
    uint64_t bytes;
};

TREE_HEAD(transfer_totals, transfer_total);

struct transfer_log { /* zero-initialize before use */
    struct transfer_totals totals;
    uint32_t count;
    kith_time due_us;
    struct arena mem;
};

void transfer_log_deinit(struct transfer_log *o);

void transfer_log_add(struct transfer_log *o, kith_time now_us,
                      const struct transfer_log_item *item);
kith_time transfer_log_deadline(const struct transfer_log *o);
/* Removes one aggregate and returns it as an audit entry, valid until the next call. Returns false if none is left. */
bool transfer_log_pop(struct transfer_log *o, struct audit_entry *ret);

#endif
