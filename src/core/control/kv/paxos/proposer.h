#ifndef KITH_CONTROL_PROPOSER_H
#define KITH_CONTROL_PROPOSER_H
/*
 * The Paxos proposer. Decides conditional operations on keys: compare and set, locks, transactions. There is one
 * proposer at a time, the first live voter by rendezvous hashing of a fixed id (coordinator.h). The other hosts forward
 * their clients' requests to it (kv_server.h).
 *
 * Two proposers never make conflicting decisions, even when hosts disagree about who the proposer is, and despite
 * losses, delays and restarts. A decision takes three rounds, each answered by a majority of the voter set, counting
 * its dead hosts (voter_reconfig.h). Requests are paxos_request messages, and responses paxos_response.
 *
 * 1. Prepare (KEYS_PHASE_PREPARE): voters return their rows for the keys and their accepted value, and promise to
 * refuse
 *    lower ballots.
 * 2. Accept (KEYS_PHASE_ACCEPT): voters store the new rows, still invisible. Once a majority has, they are decided and
 *    clients are answered.
 * 3. Commit (KEYS_PHASE_COMMIT): hosts merge the rows. Nothing else is accepted until a majority has them.
 *
 * A proposer whose prepare finds an accepted value that a majority has not committed completes it first. So a
 * transaction is written completely or not at all. Source: Lamport, "Paxos Made Simple" (2001), one register without a
 * log, as in Rystsov, "CASPaxos" (2018), whose value here is the rows of the requested keys.
 *
 * A side of a partition without a majority refuses, and writes nothing. The number of votes is the highest that the
 * proposer or any responder knows. Plain writes bypass the proposer, so one can follow a decision that it did not see.
 *
 * Requests that arrive during a decision are decided together after it, at most PROPOSER_BATCH_OPS operations, so that
 * many clients cost no more rounds than one.
 */
#include "core/control/kv/paxos/acceptor.h"
#include "core/state/turn.h"
#include "lib/base/arena.h"

#define PROPOSER_REQUESTS_MAX 256u
#define PROPOSER_BATCH_OPS    64u
#define PROPOSER_BATCH_BYTES  655360u /* of a batch's requests; fits one with the largest value */
#define PROPOSER_READ_BYTES   (2u << 20)     /* of the local rows that a batch touches */
#define PROPOSER_TIMEOUT      (3 * KITH_SEC) /* for a queued request, and for each round */
#define PROPOSER_RETRY        (250 * KITH_MS) /* resend interval for voters that have not responded */
/* A value that is accepted but not committed for this long is completed by the current proposer. */
#define PROPOSER_RECOVER_AFTER (2 * KITH_SEC)
/* After a higher ballot was seen; randomized up to twice this. */
#define PROPOSER_BACKOFF (100 * KITH_MS)

struct context;
struct key_store;
struct batch_evaluation;
struct digest_matches;

struct proposer_request {
    uint64_t route, correlation;
    bool internal;        /* no client waits for a response */
    bool forwarded;       /* by another host */
    struct bytes payload; /* a change_keys, owned */
    kith_time deadline_us;
};

enum proposer_phase { PROPOSER_IDLE, PROPOSER_PREPARE, PROPOSER_ACCEPT, PROPOSER_COMMIT };

struct polled_voter { /* a voter that was asked in this phase */
    struct ulid node;
    bool responded;
};

struct proposer {                           /* valid and idle when zeroed */
    struct proposer_request *queue, *batch; /* owned */
    uint32_t queue_n, batch_n;
    enum proposer_phase phase;
    bool ballot_valid; /* no voter has refused `ballot`, so it can be reused */
    struct ballot ballot, committed;
    uint64_t committed_set; /* the voter set under which a majority last committed a value */
    /* Sequence numbers, within a ballot, of the last value proposed and the last that a majority committed. */
    uint64_t sequence, committed_seq;
    uint64_t round;       /* the highest round seen */
    uint64_t correlation; /* of this phase's requests */
    struct buf request;
    struct polled_voter *polled; /* owned */
    uint32_t polled_n, acks_n, refused_n, voters_n;
    uint64_t voter_set;     /* stamp of the voter set that this phase uses; 0: there is none */
    bool changes_voters;    /* the value being decided is the next voter set */
    uint32_t min_responses; /* besides a majority, for a voter set (voter_reconfig.h); else 0 */
    bool members_differ;    /* for the first voter set: a responder has another member count */
    struct digest_matches *digests; /* in mem */
    struct ballot accepted;         /* the highest accepted ballot in the prepare responses */
    uint64_t accepted_seq;
    uint32_t accepted_commits; /* responders that have committed that value */
    bool too_many_rows;
    bool merge_failed;     /* a responder's row could not be merged, because a clock is wrong */
    struct bytes *records; /* in mem: the accepted value found, then the value to propose */
    uint32_t records_n;
    struct batch_evaluation *eval; /* the decoded batch and its outcomes; in mem */
    struct arena mem;
    uint64_t disk_token; /* requests are sent only after this local write is on disk */
    kith_time sent_us, deadline_us, backoff_until_us;
    uint64_t decisions, failed_requests, recovered_values; /* counters for `kith host info` */
};

void proposer_deinit(struct proposer *p);

/* Queues a copy of a change_keys request, which is answered later. `in` is NULL if no response is needed. */
void proposer_submit(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, bool forwarded, struct bytes payload);
/* Handles paxos_response, a voter's response. */
void proposer_on_response(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in);
/* Advances the current decision and starts the next. Returns when to call again. */
kith_time proposer_reconcile(struct key_store *store, struct context *c, struct turn *t);

#endif
