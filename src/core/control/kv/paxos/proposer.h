#ifndef KITH_CONTROL_PROPOSER_H
#define KITH_CONTROL_PROPOSER_H
/*
 * Decides conditional operations on keys: compare and set, locks, transactions. There is one proposer at a time, the
 * first live voter by rendezvous hashing of a fixed id (place.h). The other hosts forward their clients' requests to it
 * (control_keys.h).
 *
 * Two proposers never make conflicting decisions, even when hosts disagree about who the proposer is, and despite
 * losses, delays and restarts. A decision takes three rounds, each answered by a majority of the voter set, counting
 * its dead hosts (voting.h).
 *
 *     read   voters return what they hold for these keys, and promise to refuse earlier ballots.
 *     hold   voters store the rows, still invisible. Once a majority has, they are decided and clients are answered.
 *     show   all hosts merge the rows. Nothing else is held until a majority has them.
 *
 * A proposer that finds in `read` a held value that a majority has not shown completes it first. So a transaction is
 * written completely or not at all. Source: Lamport, "Paxos Made Simple" (2001), one register without a log, as in
 * Rystsov, "CASPaxos" (2018), whose value here is the rows of the requested keys.
 *
 * A side of a partition without a majority refuses, and writes nothing. The number of votes is the highest that the
 * proposer or any responder knows. Plain writes bypass the proposer, so one can follow a decision that it did not see.
 *
 * Requests that come while a decision is under way are decided together after it, at most PROPOSER_BATCH_OPS
 * operations, so that many clients cost no more rounds than one.
 */
#include "core/control/kv/paxos/acceptor.h"
#include "core/state/turn.h"
#include "lib/base/arena.h"

#define PROPOSER_REQUESTS_MAX 256u
#define PROPOSER_BATCH_OPS    64u
#define PROPOSER_BATCH_BYTES  655360u        /* of requests: one of the longest value at least */
#define PROPOSER_READ_BYTES   (2u << 20)     /* of the rows that they are about, as they are here */
#define PROPOSER_TIME         (3 * KITH_SEC) /* for a request, until it is decided */
#define PROPOSER_RETRY        (250 * KITH_MS) /* whoever has not answered is asked again */
#define PROPOSER_LEFT                                                                              \
    (2 * KITH_SEC) /* what is held for so long and not shown was left: it is finished */
#define PROPOSER_AGAIN (100 * KITH_MS) /* after another ballot was met: up to twice this */

struct context;
struct key_store;
struct proposer_work;
struct voting_count;

struct proposer_request {
    uint64_t route, correlation;
    bool inside;          /* nobody waits for an answer */
    bool forwarded;       /* from another peer */
    struct bytes payload; /* a change_keys, owned */
    kith_time until_us;
};

enum proposer_phase { PROPOSER_IDLE, PROPOSER_READ, PROPOSER_HOLD, PROPOSER_SHOW };

struct proposer_member { /* who was asked in this phase */
    struct ulid node;
    bool answered;
};

struct proposer {                           /* a zeroed one is valid: nothing to decide */
    struct proposer_request *queue, *batch; /* owned */
    uint32_t queue_n, batch_n;
    enum proposer_phase phase;
    bool reigns; /* `ballot` was refused by nobody yet */
    struct ballot ballot, settled;
    uint64_t settled_set;            /* by which that was shown to a majority */
    uint64_t number, settled_number; /* of the last that was held, and shown to a majority */
    uint64_t round;                  /* the highest that was met */
    uint64_t ask;                    /* correlation of this phase's questions */
    struct buf question;
    struct proposer_member *members; /* owned */
    uint32_t members_n, answered_n, refused_n, known;
    uint64_t set; /* stamp of the voter set that this phase's questions name; 0: there is none */
    bool changes; /* what is decided is the next one */
    uint32_t all; /* so many have to answer at least: the first set */
    bool differ;  /* and somebody knows other members */
    struct voting_count *count; /* in mem */
    struct ballot held;         /* the latest that answers to read spoke of */
    uint64_t held_number;
    uint32_t held_shown; /* how many have shown it */
    bool too_many;
    bool blind;            /* this peer could not take in what a member holds: its clock is wrong */
    struct bytes *records; /* in mem: those found held, then those to be held */
    uint32_t records_n;
    struct proposer_work *work; /* in mem */
    struct arena mem;
    uint64_t token; /* own disk, before anybody hears of it */
    kith_time asked_us, until_us, again_us;
    uint64_t decisions, refusals, adoptions; /* counted, for `kith info` */
};

void proposer_deinit(struct proposer *k);

/* Takes the request, of a client or handed on by another peer; it is answered later. `in` NULL: nobody waits. */
void proposer_take(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in, bool forwarded, struct bytes payload);
/* Answer of a member: message keys_told. */
void proposer_told(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in);
/* Goes on with what is under way. Returns when to come again. */
kith_time proposer_settle(struct key_store *store, struct context *c, struct turn *t);

#endif
