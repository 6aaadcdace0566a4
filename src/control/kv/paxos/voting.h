#ifndef KITH_CONTROL_VOTING_H
#define KITH_CONTROL_VOTING_H
/*
 * How the voter set (catalog/voters.h) changes. The peer that decides about keys
 *
 *     takes in    every live host that has no vote, up to VOTERS_MAX: at once, if the others would still be a majority
 *                 should it go again, else when it has lived for VOTING_AWAY. So hosts that come and are gone soon
 *                 never cost the others their majority
 *     takes out   whoever left or was forgotten; and whoever was away for VOTING_AWAY, when one host more can be lost
 *                 then: two of an odd set, or one of an even one. So one dead of three, or of two, stays: without it
 *                 the others could afford no more than with it, and it can still help when it is back
 *
 * Nothing changes without a majority: of two hosts the one that is left cannot tell a dead host from a cut, and
 * decides nothing until the other is back or somebody forgets it.
 *
 * A set is decided as everything else is (proposer.h), by a majority of the one before, and names one host more or
 * less. Why no two majorities ever decide against each other:
 *
 * 1. What a majority of a set has held is found by whoever reads from a majority of the same set: these share a host.
 *    So of two that would follow on one set, one is decided; and it is the last thing that this set decides, since
 *    whoever reads after that finds it, finishes it, and is asked by the new set from then on.
 * 2. Every question names its set. A member that knows a later one refuses and hands that over, and knowing it
 *    outlasts restarts; one that has no vote does not answer. So a proposer with an earlier set, which needs a
 *    majority of that, meets somebody who holds or knows the later one, and begins again by it.
 * 3. Majorities of two sets that differ by one host share a host as well. So the first to read by the new set finds
 *    what was held last by the old one.
 * 4. That is not so for sets that differ by two. Hence a set changes only when a majority of it has all rows that were
 *    decided by earlier ones: members tell digests of these, in STATE_DIGESTS parts, and each part has been the same at
 *    a majority at some time since the set began and a member last came or went. Rows reach everybody anyway; this
 *    waits until they have.
 *
 * Source: Lamport, "Paxos Made Simple" (2001), section 3, where who decides next is itself decided, with no decision
 * ahead of it. Where a set is used before it is decided, as in Raft, changes of one server need more than 1 to 3
 * (Ongaro on raft-dev, 2015). For 4: Rystsov, "CASPaxos" (2018), where values are written again before a set of
 * another size is used.
 *
 * The first set is of all members that are known, the dead too, who decided until then: when there are two or more,
 * all that live know of sets (FEATURE_VOTERS), answer, and know as many members. A host with an earlier version that
 * comes back later asks without a set, and is refused; its answers do not count. A newcomer gets the set with the
 * members, when it is let in (gossip/membership/hello.c), and one that begins again keeps it. Only without keys
 * (--insecure) can two parts of a cluster begin before they hear of each other; then the later set stays.
 */
#include "control/catalog/voters.h"
#include "state/state.h"
#include "state/turn.h"

/* Away for so long, as seen by the peer that decides: longer than a large server takes to start anew or a host to be
 * upgraded, and shorter than the time in which one host after the other is usually replaced. */
#define VOTING_AWAY  (15 * KITH_MIN)
#define VOTING_AGAIN (500 * KITH_MS) /* when a change could not be decided */
#define VOTING_TIME  (1 * KITH_SEC)  /* for each round of it: requests wait meanwhile */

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
};

/* Whether this peer is to ask for a change now; *at_us is lowered to when to come again. */
bool voting_is_due(struct key_store *store, struct context *c, struct turn *t, kith_time *at_us);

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
