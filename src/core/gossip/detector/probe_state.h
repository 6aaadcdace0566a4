#ifndef KITH_GOSSIP_PROBE_STATE_H
#define KITH_GOSSIP_PROBE_STATE_H
/*
 * What this peer knows about another peer's liveness: the outstanding probe, round trips, the time of the last contact,
 * and the other observers' reports. It is a value in a tree, on which detect.c and failure_quorum.c base their
 * decisions.
 *
 * For display, round trips are smoothed as in TCP (Jacobson 1988, RFC 6298), in integers. The timeout is based on the
 * shortest round trip instead: delay from packet loss is no reason to wait longer for a silent member.
 */
#include "core/gossip/detector/rings.h"
#include "lib/base/tree.h"

/* Answers to this many of the latest probes count, however late they are. */
#define PROBE_STATE_NONCES 16

enum says { SAYS_NOTHING, SAYS_MISSING, SAYS_FINE };

/* One observer of the watched, and what it said last. */
struct seat {
    struct ulid id;
    enum says says;
    kith_time said_us;
    bool hearsay;       /* another observer told that it said so */
    kith_time since_us; /* it took another's place then; 0: it was among the first */
};

struct probe_state {
    struct ulid id;
    TREE_ENTRY(probe_state)
    by_id; /* beside the id, and what each frame needs beside both: one look at memory */
    kith_time heard_us;   /* any frame of it at all */
    uint64_t route;       /* where its latest probe came from; 0: it never probed */
    bool subject;         /* this peer is one of its observers */
    bool neighbour;       /* it observes a subject of this peer too */
    bool down;            /* its connection closed and has not opened again */
    kith_time up_us;      /* since when its connection for probes stands; 0: not told */
    bool recalled;        /* known from a former run, and not heard of since */
    uint64_t incarnation; /* that all below is about */
    kith_time owed_us;    /* when the oldest unanswered probe went out; 0: none is */
    kith_time probed_us;  /* when the latest went out */
    bool missed;          /* owed for longer than patience: suspected */
    uint64_t nonces[PROBE_STATE_NONCES]; /* of the latest probes */
    uint32_t probes;     /* sent in all; the latest is nonces[(probes - 1) % PROBE_STATE_NONCES] */
    uint32_t generation; /* of its time-out */
    kith_time asked_us;  /* when another observer last asked about it; 0 */
    kith_time told_us;   /* when the other observers were last told that it is missed; 0 */
    bool deciding;       /* enough agree; a verdict is written unless another's comes first */
    kith_time srtt_us, rttvar_us; /* 0: not measured yet */
    kith_time base_us;            /* the round trip without losses and queues; 0: not measured */
    kith_time lag_us;             /* of its CPUs, as at its last answer (local_health.h) */
    uint64_t digest_there, digest_here; /* as at its last answer */
    struct seat seats[RINGS_OBSERVERS]; /* its other observers */
    size_t seats_n;
};

TREE_HEAD(probe_state_tree, probe_state);

struct probe_state *probe_state_find(struct probe_state_tree *tree,
                                     const struct ulid *id); /* NULL */
struct probe_state *probe_state_get(struct probe_state_tree *tree,
                                    const struct ulid *id); /* made if need be */
struct probe_state *probe_state_first(struct probe_state_tree *tree);
struct probe_state *probe_state_next(struct probe_state *w);
void probe_state_drop(struct probe_state_tree *tree, struct probe_state *w);
void probe_state_clear(struct probe_state_tree *tree);

/* It answered: nothing is owed. */
void probe_state_calm(struct probe_state *w);
/* Forgets what others said: that was about another incarnation. */
void probe_state_hush(struct probe_state *w);
/* The seats are taken by these observers; what those said that were seated already is kept. */
void probe_state_seat(struct probe_state *w, const struct ulid *observers, size_t n,
                      const struct ulid *self, kith_time now_us);
struct seat *probe_state_seat_of(struct probe_state *w, const struct ulid *observer); /* NULL */

/* `standing`: over a connection that stood when the probe went out. Else making it is a part, which is nothing to
 * show. */
void probe_state_round_trip(struct probe_state *w, kith_time rtt_us, bool standing);
/* How long an answer may take before its sender is suspected: the floor and four round trips, which is
 * the first two retransmissions of TCP each way. Beyond twice the floor it grows by two for each round
 * trip only. What was never measured may have a connection to make first, and be far. */
#define PROBE_STATE_TIMEOUT_FIRST 3
kith_time probe_state_timeout(const struct probe_state *w, kith_time floor_us);
bool probe_state_nonce_is_recent(const struct probe_state *w, uint64_t nonce);

#endif
