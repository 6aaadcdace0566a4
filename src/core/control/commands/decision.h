#ifndef KITH_CONTROL_DECISION_H
#define KITH_CONTROL_DECISION_H
/*
 * Makes the steps of batches (groups of commands) take effect atomically and exactly once. A decision is like an entry
 * of a consensus log of which only the latest is kept, in the row DECISION_KEY of table decision.
 *
 * The executor, the host that runs batches (executor.h), writes nothing itself. It proposes the next decision, with the
 * records (encoded rows) that the steps wrote in a dry run and the resulting progress of each batch. A majority of the
 * voters accepts one decision for each sequence number (kv/paxos/proposer.h). A host that receives the decision merges
 * all of its records at once. So if an executor dies at any point, or is only considered dead, the next executor can
 * see whether a step took effect.
 *
 * Records keep the timestamps of their decision, so a late record overwrites nothing newer. Another decision always
 * follows and omits the records, so they cannot restore rows that are deleted later.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/batch.h"

#define DECISION_KEY       "batches"
#define DECISION_BYTES_MAX DECISION_ROW_RECORDS_MAX /* Total size of a decision's records. */

struct key_store;

/* Decodes the current decision into mem. Returns a zeroed struct if there is none. */
struct decision_row decision_read(const struct state *state, struct arena *mem);
/* Returns NULL if the decision has no progress for this batch. */
const struct batch_progress *decision_progress(const struct decision_row *d,
                                               const struct ulid *batch);
/* Whether this host still lacks service rows from recent decisions, and would thus decide on stale state. */
bool decision_is_host_behind(const struct decision_row *d, const struct turn *t);

/* Proposes the successor of `last`. `progress` may be NULL. There is no response: success shows as a new decision
 * row. */
void decision_propose(struct key_store *store, struct context *c, struct turn *t,
                      const struct decision_row *last, const struct batch_progress *progress,
                      const struct bytes *records, uint32_t records_n);

/* Merges the records of a decision row that has just arrived. */
void decision_apply(const struct context *c, struct turn *t);

#endif
