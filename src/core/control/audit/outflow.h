#ifndef KITH_CONTROL_OUTFLOW_H
#define KITH_CONTROL_OUTFLOW_H
/*
 * Records, in the audit log of the gateway that decides, what is sent to other clusters and what a residency rule
 * withholds. Thousands of messages may cross in a second, so they are aggregated: one line a minute for each object and
 * cluster. Beyond OUTFLOW_MAX objects in a minute, the remaining ones of each kind are counted together as `KIND:*`.
 */
#include "core/audit/audit_line.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

#define OUTFLOW_EVERY KITH_MIN
#define OUTFLOW_MAX   1024u

struct outflow_item {
    struct bytes cluster, place; /* where to */
    const char *kind;            /* service, key, topic, stream, queue or role */
    struct bytes name;
    struct bytes rule; /* that lets it go, or keeps it */
    bool held;
    uint32_t count; /* messages; 0: one */
    uint64_t bytes;
};

TREE_HEAD(outflow_sums, outflow_sum);

struct outflow { /* a zeroed one is valid and empty */
    struct outflow_sums sums;
    uint32_t count;
    kith_time due_us;
    struct arena mem;
};

void outflow_deinit(struct outflow *o);

void outflow_add(struct outflow *o, kith_time now_us, const struct outflow_item *item);
kith_time outflow_deadline(const struct outflow *o);
/* Takes one sum out, as a line, which is borrowed until the next call. False: there is none any more. */
bool outflow_take(struct outflow *o, struct audit_entry *ret);

#endif
