#ifndef KITH_CONTROL_PROPOSER_POLL_H
#define KITH_CONTROL_PROPOSER_POLL_H
/*
 * The part of proposer.h that counts votes: which voters are asked, which have responded, and whether that is enough.
 * Only for proposer.c.
 */
#include "core/control/kv/paxos/proposer.h"

struct context;
struct key_store;

/* Resets the vote count for a new round, and puts the current voter set into `request`. */
void proposer_poll_begin(struct proposer *p, struct context *c, struct turn *t,
                         struct paxos_request *request);
/* Sends the request to the live voters that have not responded, including any that came up during the round. */
void proposer_poll_send(struct key_store *store, struct context *c, struct turn *t);
/* Records a response. Returns false if its sender was not asked in this phase, or has responded before. */
bool proposer_poll_record(struct proposer *p, const struct incoming *in);

/* More than half of the votes. */
uint32_t proposer_quorum_size(const struct proposer *p);
/* Whether a majority has responded. The first voter set needs all live members, with equal member counts, so that
 * none decides for members that have just joined. */
bool proposer_has_quorum(const struct proposer *p);
/* Whether the round must fail regardless of the outstanding responses. */
bool proposer_cannot_succeed(const struct proposer *p);

#endif
