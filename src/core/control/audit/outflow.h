#ifndef KITH_CONTROL_OUTFLOW_H
#define KITH_CONTROL_OUTFLOW_H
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

#define OUTFLOW_INTERVAL KITH_MIN
#define OUTFLOW_MAX      1024u

struct outflow_item {
    struct bytes cluster, place; /* the destination cluster and its location */
    const char *kind;            /* service, key, topic, stream, queue or role */
    struct bytes name;
    struct bytes rule; /* the rule that allowed or withheld the transfer */
    bool withheld;
    uint32_t count; /* number of messages; 0 means 1 */
    uint64_t bytes;
};

TREE_HEAD(outflow_sums, outflow_sum);

struct outflow { /* zero-initialize before use */
    struct outflow_sums sums;
    uint32_t count;
    kith_time due_us;
    struct arena mem;
};

void outflow_deinit(struct outflow *o);

void outflow_add(struct outflow *o, kith_time now_us, const struct outflow_item *item);
kith_time outflow_deadline(const struct outflow *o);
/* Removes one aggregate and returns it as an audit entry, valid until the next call. Returns false if none is left. */
bool outflow_pop(struct outflow *o, struct audit_entry *ret);

#endif
