#ifndef KITH_CONTROL_STALLED_NODES_H
#define KITH_CONTROL_STALLED_NODES_H
/*
 * Hosts whose disk accepts no writes. They are alive and respond, but their decisions are never sent, since those must
 * be on disk first. So other hosts decide in the meantime (placement/scheduler.h). A host reports the stall with its
 * load (core/state/loads.h).
 */
#include "core/state/loads.h"
#include "core/state/members.h"

#define STALLED_NODES_MAX 16 /* further stalled hosts are treated as healthy */

struct stalled_nodes { /* zero-initialize before use */
    struct ulid nodes[STALLED_NODES_MAX];
    uint32_t n;
};

/* Returns whether the host is stalled. Returns false if all live hosts are, since then none could decide in its
 * place. */
bool stalled_nodes_has(const struct stalled_nodes *s, const struct members *members,
                       const struct ulid *node);

/* Updates the set from the current load reports. Returns true for each host *ret that was added or removed; call it
 * until it returns false. */
bool stalled_nodes_update(struct stalled_nodes *s, const struct members *members,
                          const struct loads *loads, kith_time now_us, struct ulid *ret);

#endif
