#ifndef KITH_CONTROL_VOTING_H
#define KITH_CONTROL_VOTING_H
/*
 * The voter rule: the voter set (catalog/voters.h) changes only by a decision of a majority of itself, one voter at a
 * time. Leaving, rebooting, being forgotten and losing data change neither the set nor the size of its majority. The
 * only exception is the operator's override (voters_reset.h). test/sim/test_voter_model checks the rule.
 *
 * The keeper proposes, in this order, to
 *
 *     remove   a voter that was forgotten or lost its data, since it can never vote again
 *     remove   a voter that resigns (`kith leave`), unless it is the last one. A shutdown is not a resignation
 *     add      a live host that has no vote, up to VOTERS_MAX. Immediately, if the others would still be a majority
 *              without it or the set has one voter; else after it has been alive for VOTING_AWAY
 *     remove   a voter that has been away for VOTING_AWAY, if the cluster can then lose one more host: two of an odd
 *              set, or one of an even set. So one dead voter of three, or of two, stays and helps when it returns
 *
 * A new set is decided like any other value (proposer.h), by a majority of the previous set, and differs from it by one
 * host. Two majorities never make conflicting decisions, for these reasons:
 *
 * 1. Any two majorities of one set share a host, so a read from a majority finds what a majority has held. So of two
 *    proposed successors of a set, only one is decided. It is the last decision of that set, since any later reader
 *    finds it, completes it, and uses the new set from then on.
 * 2. Every request names its set. A member that knows a later set refuses the request and returns that set, and it
 *    remembers the set across restarts. A member without a vote does not respond. So a proposer with an earlier set,
 *    which needs a majority of that set, reaches a member that holds or knows the later one, and starts again with it.
 * 3. Majorities of two sets that differ by one host also share a host. So the first read with the new set finds the
 *    value that the old set held last.
 * 4. That is not true of sets that differ by two hosts. So a set changes only when a majority of it has all rows that
 *    earlier sets decided. Members report digests of these rows in STATE_DIGESTS parts. Each part must have been equal
 *    on a majority at some time since the set began and since a member last came or went. Rows reach every host anyway;
 *    this rule waits until they have.
 *
 * Source: Lamport, "Paxos Made Simple" (2001), section 3, where the next set of acceptors is itself decided, with no
 * decision running ahead of it. If a set is used before it is decided, as in Raft, single-server changes need more than
 * points 1 to 3 (Ongaro on raft-dev, 2015). For point 4: Rystsov, "CASPaxos" (2018), where values are written again
 * before a set of another size is used.
 *
 * The first set consists of all known members, including the dead. It needs two or more hosts. All live members must
 * support sets (FEATURE_VOTERS), respond, know the same number of members and have the same rows. A host that started
 * empty proposes it only as core/gossip/membership/first_start.h allows. A host with version 0.1 that returns later
 * sends requests without a set, and is refused. Only without keys (--insecure) can two parts of a cluster begin
 * separately; then the later set wins.
 */
#include "core/control/catalog/voters.h"
#include "core/state/state.h"
#include "core/state/turn.h"

/* Away for so long, as seen by the peer that decides: longer than a large server takes to start anew or a host to be
 * upgraded, and shorter than the time in which one host after the other is usually replaced. */
#define VOTING_AWAY   (15 * KITH_MIN)
#define VOTING_AGAIN  (500 * KITH_MS) /* when a change could not be decided */
#define VOTING_TIME   (1 * KITH_SEC)  /* for each round of it: requests wait meanwhile */
#define VOTING_RESIGN (10 * KITH_SEC) /* `kith leave` waits at most this long to be removed */

struct context;
struct key_store;
struct keys_told;

struct voting {         /* a zeroed one is valid */
    kith_time away_us;  /* 0: VOTING_AWAY */
    bool looked;        /* no member has changed since */
    kith_time at_us;    /* when it is looked at again; KITH_NEVER: `next` can be asked for now */
    struct voters next; /* what is wanted after the set of this stamp; n 0: nothing */
    uint64_t level_of;  /* stamp of the set that `level` is about */
    bool level[STATE_DIGESTS];
    enum first_start_stage stage; /* when it was last checked */
    bool resigning;               /* the daemon must not exit yet */
};

/* Whether this peer is to ask for a change now; *at_us is lowered to when to come again. */
bool voting_is_due(struct key_store *store, struct context *c, struct turn *t, kith_time *at_us);

/* Notices that the first start has advanced, which no row reports. */
void voting_follow_stage(struct key_store *store, struct context *c);
/* Updates `resigning`. Returns when to call it again. */
kith_time voting_resign(struct key_store *store, const struct context *c, const struct turn *t);
/* The entry for a member that has a row. */
struct voter voting_voter(const struct member *m);

/* Answers to read, this peer's own first; `mem` is the proposer's. */
struct voting_count {
    uint64_t own[STATE_DIGESTS];
    uint32_t same[STATE_DIGESTS]; /* members that have the same as this one, itself among them */
};
void voting_hear(struct voting_count *count, const struct keys_told *told);

/* What a majority is to hold, after `needed` or more have answered, in mem. False: it cannot be yet. */
bool voting_draft(struct key_store *store, struct context *c, struct turn *t,
                  const struct voting_count *count, uint32_t needed, struct arena *mem,
                  struct bytes *ret);

#endif
