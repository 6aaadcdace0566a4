#ifndef KITH_CONTROL_DECISION_H
#define KITH_CONTROL_DECISION_H
/*
 * The single row of table decision, which makes the steps of batches take effect atomically and exactly once.
 *
 * The executor writes nothing itself. It proposes the next number of this row, with the records that the steps wrote in
 * a dry run and the resulting progress of each batch. A majority of the voters accepts one row for each number
 * (kv/paxos/proposer.h). A host that receives the row merges all of its records in one step. So an executor that dies
 * at any point, or is only considered dead, has either decided or not, and the row shows its successor which.
 *
 * Records keep the timestamps of their decision, so one that arrives late overwrites nothing newer. Another row always
 * follows and omits them, so they cannot restore what is deleted later.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/batch.h"

#define DECISION_KEY       "batches"
#define DECISION_BYTES_MAX DECISION_ROW_RECORDS_MAX /* of its records together */

struct key_store;

/* An empty one where there is none. In mem. */
struct decision_row decision_read(const struct state *state, struct arena *mem);
/* NULL: nothing was decided about it. */
const struct batch_progress *decision_progress(const struct decision_row *d,
                                               const struct ulid *batch);
/* This peer lacks rows that were decided lately, and would judge by what was there before. */
bool decision_is_unseen(const struct decision_row *d, const struct turn *t);

/* Proposes what follows on `last`. `progress` may be NULL. Nothing is answered: the row tells. */
void decision_propose(struct key_store *store, struct context *c, struct turn *t,
                      const struct decision_row *last, const struct batch_progress *progress,
                      const struct bytes *records, uint32_t records_n);

/* The row has come. */
void decision_take(const struct context *c, struct turn *t);

#endif
