#ifndef KITH_CONTROL_VOTER_RECONFIG_H
#define KITH_CONTROL_VOTER_RECONFIG_H
/*
 * The voter rule: the voter set (catalog/voters.h) changes only by a decision of a majority of itself, one voter at a
 * time. Leaving, rebooting, being forgotten and losing data change neither the set nor the size of its majority. The
 * only exception is the operator's override (voters_reset.h). test/sim/test_voter_model checks the rule.
 *
 * The proposer tries, in this order, to
 *
 *     remove   a voter that was forgotten or lost its data, since it can never vote again
 *     remove   a voter that resigns (`kith host leave`), unless it is the last one. A shutdown is not a resignation
 *     add      a live host that has no vote, up to VOTERS_MAX. Immediately, if the voters that respond to the prepare
 *              would be a majority without it, or the set has one voter; else after it has been alive for
 *              VOTER_DOWN_LIMIT. To count as alive is not enough: lost hosts do, for some seconds after a partition
 *     remove   a voter that has been down for VOTER_DOWN_LIMIT, if the cluster can then lose one more host: two of an
 *              odd set, or one of an even set. So one dead voter of three, or of two, stays and helps when it returns
 *
 * A new set is decided like any other value (proposer.h), by a majority of the previous set, and differs from it by one
 * host. Two majorities never make conflicting decisions, for these reasons:
 *
 * 1. Any two majorities of one set share a host, so a prepare finds any value that a majority has accepted. So of two
 *    proposed successors of a set, only one is decided. It is the last decision of that set, since any later proposer
 *    finds it, completes it, and uses the new set from then on.
 * 2. Every request names its set. A member that knows a later set refuses the request and returns that set, and it
 *    remembers the set across restarts. A member without a vote does not respond. So a proposer with an earlier set,
 *    which needs a majority of that set, reaches a member that has accepted or committed the later one, and starts
 *    again with it.
 * 3. Majorities of two sets that differ by one host also share a host. So the first prepare with the new set finds the
 *    value that the old set accepted last.
 * 4. That is not true of sets that differ by two hosts. So a set changes only when a majority of it has all rows that
 *    earlier sets decided. Members report digests of these rows in STATE_DIGESTS parts. Each part must have been equal
 *    on a majority at some time since the set began and since the membership last changed. Rows reach every host
 *    anyway; this rule waits until they have.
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

/* How long a voter must be down, as seen by the proposer, before it is removed. Longer than a reboot of a large
 * server or an upgrade, and shorter than the usual interval when hosts are replaced one by one. */
#define VOTER_DOWN_LIMIT     (15 * KITH_MIN)
#define VOTER_RECONFIG_RETRY (500 * KITH_MS) /* after a change could not be decided */
/* For each round of a change; short, since requests wait meanwhile. */
#define VOTER_RECONFIG_TIMEOUT (1 * KITH_SEC)
/* After too few voters have responded to add a host immediately. The others can decide requests meanwhile. */
#define VOTER_RECONFIG_PAUSE (5 * KITH_SEC)
/* `kith host leave` waits at most this long to be removed */
#define VOTER_RESIGN_TIMEOUT (10 * KITH_SEC)

struct context;
struct key_store;
struct paxos_response;

struct voter_reconfig {      /* valid when zeroed */
    kith_time down_limit_us; /* 0: VOTER_DOWN_LIMIT */
    bool up_to_date;         /* no member has changed since `next` was computed */
    kith_time replan_at_us;  /* when to recompute `next`; KITH_NEVER: it can be proposed now */
    struct voters next;      /* the desired successor of the set with this stamp; n 0: no change */
    uint32_t min_responses;  /* to the prepare for `next`; 0: a majority is enough */
    kith_time paused_until_us; /* no change with `min_responses` is tried before */
    uint64_t in_sync_set;      /* stamp of the set that `in_sync` refers to */
    bool in_sync[STATE_DIGESTS];
    enum first_start_stage stage; /* as of the last check */
    bool resigning;               /* the daemon must not exit yet */
};

/* Whether this host should propose a change of the set now. Lowers *at_us to when to call again. */
bool voter_reconfig_is_due(struct key_store *store, struct context *c, struct turn *t,
                           kith_time *at_us);

/* Detects that the cluster's first start has reached another stage, which no row reports. */
void voter_reconfig_poll_stage(struct key_store *store, struct context *c);
/* Updates `resigning`. Returns when to call it again. */
kith_time voter_reconfig_poll_resign(struct key_store *store, const struct context *c,
                                     const struct turn *t);
/* The entry for a member that has a row. */
struct voter voter_from_member(const struct member *m);

/* Compares the digests in the prepare responses. This host's own response must come first. */
struct digest_matches {
    uint64_t own[STATE_DIGESTS];
    /* members whose digest equals this host's, including this host */
    uint32_t matches[STATE_DIGESTS];
};
void digest_matches_add(struct digest_matches *count, const struct paxos_response *response);

/* Encodes the record of the next set, in mem, without applying it. Returns false if no change is due, or some digest
 * has not yet been equal on `needed` members. */
bool voter_reconfig_encode_set(struct key_store *store, struct context *c, struct turn *t,
                               const struct digest_matches *count, uint32_t needed,
                               struct arena *mem, struct bytes *ret);

#endif
