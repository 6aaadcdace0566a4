#ifndef KITH_CONTROL_VOTERS_H
#define KITH_CONTROL_VOTERS_H
/*
 * The voters are the hosts that take part in consensus (Paxos), which is used for conditional writes of keys, locks,
 * sessions whose host is down, runs of jobs, and leases. A decision needs more than half of the voter set, counting its
 * dead hosts. The set is the row VOTERS_KEY of table voters. kv/paxos/voter_reconfig.h explains how the set is created
 * and changed, and why that is safe.
 *
 * In a cluster of up to VOTERS_MAX hosts, all have a vote except those that were away for a long time. While there is
 * no set, all known members have a vote. That is the case if this host is alone, a member with an earlier version is
 * alive, or more than VOTERS_MAX members were known when the set should have been created.
 *
 * A host that has not joined yet has no vote, and knows of no voters.
 *
 * A listed voter counts towards the size of a majority until a majority removes it, even if it left, was forgotten or
 * lost its data. In the last two cases it cannot vote.
 */
#include "core/state/votes.h"
#include "lib/base/buf.h"

struct catalog;
struct member;
struct row;

struct
    voter_score { /* a member's cached score in the coordinator election (placement/scheduler.c) */
    struct ulid election; /* the id that the election is for; zero if nothing is cached */
    uint64_t score;
    uint32_t weight; /* the weight that the score was computed with */
};

struct voters {        /* all zeros means that there is no set */
    uint64_t version;  /* version of its row, which identifies the set; 0 if there is none */
    uint64_t sequence; /* sequence number of the set, for display */
    struct voter list[VOTERS_MAX];
    uint32_t n;
    /* Parallel to `list`; cached because every decision needs them. */
    struct voter_score scores[VOTERS_MAX];
    const struct first_start *first_start; /* borrowed; NULL means FIRST_START_OVER */
};

/* Applies the voter set's row, and ignores all other rows. */
void voters_on_row(struct voters *v, const struct row *row);
/* Returns the node's index in the set, or v->n if it is not listed. */
uint32_t voters_find(const struct voters *v, const struct ulid *node);
/* Returns the progress of a host that started with empty state. It is FIRST_START_OVER once there is a voter set. */
enum first_start_stage voters_start_stage(const struct catalog *c);
/* Returns whether the node can vote. */
bool voters_can_vote(const struct catalog *c, const struct ulid *node);

struct quorum { /* the number of voters, and of those alive as seen from this host */
    uint32_t total, alive;
    bool bootstrapping; /* this host started empty and may not decide yet */
};

struct quorum quorum_of(const struct catalog *c);
static inline bool quorum_has_majority(struct quorum q)
{
    return !q.bootstrapping && q.alive > q.total / 2;
}

/* Returns, in `mem`, a description of the quorum between `before` and `after`: "2 of 5 voters are alive: a, b;
 * unreachable: c, d, e". */
const char *quorum_describe(struct arena *mem, const struct catalog *c, const char *before,
                            const char *after);

#endif
