#ifndef KITH_CONTROL_ACCEPTOR_H
#define KITH_CONTROL_ACCEPTOR_H
/*
 * The Paxos acceptor: a member's part in the decisions of proposers (proposer.h). It promises the highest ballot that
 * it has received, refuses lower ones, and keeps the value that it accepted last. Its promise and its accepted value
 * survive restarts (local row ACCEPTOR_LOCAL), and a promise is not sent before it is on disk.
 *
 * It responds according to the voter set that the request names (voter_reconfig.h). It first adopts a later set,
 * refuses an earlier one and returns its own, and does not respond if it has no vote. It commits decided values
 * regardless of the set.
 *
 * An accepted value is not visible to readers, since it may never be decided. It is committed when the proposer
 * announces the decision, or when its rows, or newer ones, arrive in any other way.
 */
#include "core/state/turn.h"
#include "lib/base/arena.h"

#define ACCEPTOR_LOCAL "keys/held"
/* Limits for the rows under one key prefix. A transaction that covers more is refused. */
#define ACCEPTOR_TREE_ROWS  1024u
#define ACCEPTOR_TREE_BYTES 655360u
/* Limit for all rows in a response, so that they fit into a frame together with an accepted value. */
#define ACCEPTOR_READ_BYTES 2621440u

struct context;
struct key_store;
struct row;

struct acceptor { /* valid when zeroed: nothing promised or accepted */
    struct ballot promised, accepted;
    /* Sequence number of the accepted value within its ballot. */
    uint64_t sequence;
    bool committed;
    kith_time accepted_at_us; /* when the last value was accepted */
    struct bytes *records;    /* the accepted value; in mem */
    uint32_t records_n;
    struct arena mem;
};

void acceptor_deinit(struct acceptor *acc);
/* Restores the promise and the accepted value from the local row. */
void acceptor_start(struct key_store *store, struct turn *t, const struct event_start *start);

/* Merges the record of a decided voter set. Ignores an empty record. */
void acceptor_learn_voters(struct context *c, struct turn *t, struct bytes record);
/* Reloads the catalog's voter set from its row. */
void acceptor_reload_voters(struct context *c, struct turn *t);

/* Orders by round, then by node. Returns < 0, 0 or > 0. */
int ballot_compare(const struct ballot *a, const struct ballot *b);

/* Executes a proposer's request (paxos_request). The response (paxos_response) points into `mem` or into memory that is
 * valid for this turn. Returns false, for no response, if the request cannot be executed or this member has no vote. */
bool acceptor_handle(struct key_store *store, struct context *c, struct turn *t,
                     const struct paxos_request *request, struct paxos_response *ret,
                     struct arena *mem);
/* Handles paxos_request from another host's proposer. */
void acceptor_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in);
/* Whether a proposed voter set is accepted here and not yet known to be decided. */
bool acceptor_has_pending_set(const struct acceptor *acc);
/* A row of tables key or lock has changed. */
void acceptor_on_row(struct key_store *store, struct turn *t);

#endif
