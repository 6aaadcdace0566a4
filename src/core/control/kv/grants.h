#ifndef KITH_CONTROL_GRANTS_H
#define KITH_CONTROL_GRANTS_H
/*
 * Exclusive grants that a majority of the voters decides, in rows that only the Paxos proposer writes. There are four
 * kinds: a job's run to a host, a lease to an instance, an invitation to a remote cluster (so that a bridge token
 * admits only one cluster), and the next decision about batches to their executor. The requester learns the result from
 * the row.
 */
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

struct grants {                   /* for one key; valid and empty when zeroed */
    bool job_loaded, job_changed; /* KEY_OP_KIND_CLAIM: the key is a job's id */
    struct job_row job;
    bool lease_changed; /* KEY_OP_KIND_LEASE: the key is a placement's */
    struct lease_row lease;
    bool bridge_changed; /* KEY_OP_KIND_JOIN: the key is the bridge's name */
    struct bridge_row bridge;
    struct bytes decision; /* KEY_OP_KIND_DECIDE: the new row; empty: unchanged */
};

#define GRANTS_ROWS 4u

struct grant_row { /* a row to write under the requested key */
    enum table_id table;
    struct buf value; /* owned */
};

/* Applies an operation of one of the four kinds above. A denied request changes nothing. Returns an error for a
 * malformed request or an outdated lease, otherwise NULL. */
const char *grants_apply(struct grants *g, struct turn *t, const struct key_op *op,
                         struct arena *mem);
uint32_t grants_count_changes(const struct grants *g); /* number of rows to write; 0 for NULL */
uint32_t grants_encode_rows(const struct grants *g, struct grant_row ret[GRANTS_ROWS]);

#endif
