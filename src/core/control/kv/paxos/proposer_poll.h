#ifndef KITH_CONTROL_PROPOSER_POLL_H
#define KITH_CONTROL_PROPOSER_POLL_H
/*
 * The part of proposer.h that counts votes: which voters are asked, which have responded, and whether that is enough.
 * Only for proposer.c.
 */
#include "core/control/kv/paxos/proposer.h"

struct context;
struct key_store;

/* Nobody has answered yet; `ask` gets the voter set that it is decided by. */
void proposer_poll(struct proposer *k, struct context *c, struct turn *t, struct keys_ask *ask);
/* The question goes to those that have a vote and live, now and when they have come to life while others are waited
 * for. */
void proposer_poll_send(struct key_store *store, struct context *c, struct turn *t);
/* Somebody answered: whether it was asked in this phase, and had not answered before. */
bool proposer_poll_hear(struct proposer *k, const struct incoming *in);

/* More than half of the votes. */
uint32_t proposer_needed(const struct proposer *k);
/* The first voter set is agreed on by all that live, and they know as many members: none of them speaks for others that
 * have just come. */
bool proposer_has_enough(const struct proposer *k);
/* However many answer still. */
bool proposer_cannot_succeed(const struct proposer *k);

#endif
