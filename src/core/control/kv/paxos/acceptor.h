#ifndef KITH_CONTROL_ACCEPTOR_H
#define KITH_CONTROL_ACCEPTOR_H
/*
 * The Paxos acceptor: a member's part in the decisions of proposers (proposer.h). It follows the latest ballot that it
 * has received, refuses earlier ones, and keeps the value that it was last asked to hold until that value is among its
 * rows. Its promise and its held value survive restarts (local row ACCEPTOR_LOCAL), and a promise is not sent before it
 * is on disk.
 *
 * It responds according to the voter set that the request names (voting.h). It first adopts a later set, refuses an
 * earlier one and returns its own, and does not respond if it has no vote. It accepts decided values regardless of the
 * set.
 *
 * A held value is not visible to readers, since it may never be decided. It becomes rows when the proposer announces
 * the decision, or when those rows, or newer ones, arrive in any other way.
 */
#include "core/state/turn.h"
#include "lib/base/arena.h"

#define ACCEPTOR_LOCAL "keys/held"
/* Rows below a tree that are read at once: a transaction about more is refused. */
#define ACCEPTOR_TREE_ROWS  1024u
#define ACCEPTOR_TREE_BYTES 655360u
/* Of all rows in an answer. It fits into a frame with what may be held beside them. */
#define ACCEPTOR_READ_BYTES 2621440u

struct context;
struct key_store;
struct row;

struct acceptor { /* a zeroed one is valid: nothing promised, nothing held */
    struct ballot promised, held;
    uint64_t number;
    bool shown;
    kith_time since_us;    /* when it was last asked to hold something */
    struct bytes *records; /* in mem */
    uint32_t records_n;
    struct arena mem;
};

void acceptor_deinit(struct acceptor *h);
/* What the last run had promised. */
void acceptor_start(struct key_store *store, struct turn *t, const struct event_start *start);

/* Takes in the record of a voter set that was decided; of no bytes, none. */
void acceptor_learn_set(struct context *c, struct turn *t, struct bytes record);
/* The set as it stands among the rows counts from now on. */
void acceptor_read_set(struct context *c, struct turn *t);

/* < 0, 0, > 0. */
int ballot_compare(const struct ballot *a, const struct ballot *b);

/* Does what is asked; the answer's texts are readable in this step, or lie in `mem`. False: it cannot be done, or this
 * member has no vote, and there is no answer. */
bool acceptor_ask(struct key_store *store, struct context *c, struct turn *t,
                  const struct keys_ask *ask, struct keys_told *ret, struct arena *mem);
/* Another peer's proposer asks: message keys_ask. */
void acceptor_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in);
/* It holds a proposed voter set, and does not know yet whether that was decided. */
bool acceptor_holds_set(const struct acceptor *h);
/* A row of tables key or lock has changed. */
void acceptor_row(struct key_store *store, struct turn *t);

#endif
