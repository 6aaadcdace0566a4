#ifndef KITH_CONTROL_PROPOSER_DECIDE_H
#define KITH_CONTROL_PROPOSER_DECIDE_H
/*
 * The part of proposer.h between the rounds `read` and `hold`: which requests are decided together, the outcome of
 * each, and the responses to their clients. Only for proposer.c.
 */
#include "core/control/kv/paxos/proposer.h"

struct context;
struct key_store;

/* The next batch out of the queue, and what has to be read for it; texts are the requests', lists in the proposer's
 * mem. Those that cannot be read are taken, too. */
void proposer_batch(struct proposer *k, const struct state *state, struct keys_ask *ask);

/* What is to become of each request of the batch: those that write nothing are answered; those about keys that others
 * before them change go back into the queue. True: the rest is in the batch, and the rows to be held in k->records. */
bool proposer_decide(struct key_store *store, struct context *c, struct turn *t);

/* The rest of the batch is done. */
void proposer_answer(struct key_store *store, struct turn *t);

/* Records that were left by another proposer, less those of keys that nobody has heard of since tombstones of that time
 * were dropped: they were deleted. What was stamped by a clock so wrong that nobody could show it is stamped again, or
 * nothing could be decided until that time comes. False: this peer cannot write now. */
bool proposer_adopt(struct proposer *k, struct turn *t);

/* Answers one request that was not done. */
void proposer_fail_one(struct turn *t, uint64_t route, uint64_t correlation, bool forwarded,
                       enum fail_code code, const char *text);
/* Notes which locks a voter does not want released yet. */
void proposer_hear_kept(struct proposer *k, const struct keys_told *told);

#endif
