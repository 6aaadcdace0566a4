#ifndef KITH_CONTROL_PROPOSER_BATCH_H
#define KITH_CONTROL_PROPOSER_BATCH_H
/*
 * The part of proposer.h between the prepare and accept rounds: which requests are decided together, the outcome of
 * each, and the responses to their clients. Only for proposer.c.
 */
#include "core/control/kv/paxos/proposer.h"

struct context;
struct key_store;

/* Moves the next batch out of the queue, including requests that cannot be decoded, and lists its keys in `prepare`.
 * The keys borrow from the requests, and the lists are in the proposer's mem. */
void proposer_take_batch(struct proposer *p, const struct state *state,
                         struct paxos_request *prepare);

/* Evaluates the batch. Requests that write nothing are answered. Requests that touch keys changed earlier in the
 * batch are requeued. Returns true if any remain, with the rows to propose in p->records. */
bool proposer_evaluate_batch(struct key_store *store, struct context *c, struct turn *t);

/* Answers the remaining requests of the batch once their rows are decided. */
void proposer_reply_batch(struct key_store *store, struct turn *t);

/* Prepares an unfinished value in p->records for being proposed again. Drops records that predate the last tombstone
 * collection and whose key is absent: that key was deleted. Restamps records from a clock far ahead, which would
 * block all decisions until that time. Returns false if this host cannot write now. */
bool proposer_recover_value(struct proposer *p, struct turn *t);

/* Sends an error response to one request, directly or through the forwarding host. */
void proposer_reply_error(struct turn *t, uint64_t route, uint64_t correlation, bool forwarded,
                          enum fail_code code, const char *text);
/* Records which lock releases a voter objects to. */
void proposer_note_vetoes(struct proposer *p, const struct paxos_response *response);

#endif
