#ifndef KITH_CONTROL_DECISION_H
#define KITH_CONTROL_DECISION_H
/*
 * The one row of table decision, by which the steps of batches take effect once and whole.
 *
 * The executor writes nothing itself. It proposes the next number of this row, with the records that the steps wrote in
 * a rehearsal and with how far each batch is then; more than half of the voters accept one row for each number
 * (kv/paxos/proposer.h). A host that gets the row merges all of its records in one step. So an executor that dies at
 * any point, or is only thought dead, has either decided or not, and its successor reads which from the row.
 *
 * Records keep the stamps of when they were decided: one that arrives late overwrites nothing newer. They are left out
 * of the next row, which always follows, so that they cannot bring back what is deleted later.
 */
#include "control/common/context.h"
#include "wire/gen/batch.h"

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
