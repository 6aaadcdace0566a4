#ifndef KITH_CONTROL_VOTERS_H
#define KITH_CONTROL_VOTERS_H
/*
 * The hosts that decide what must not be decided twice: conditional writes of keys, locks, sessions whose host is down,
 * runs of jobs, and leases. A decision needs more than half of the voter set, counting its dead hosts. The set is the
 * row VOTERS_KEY of table voters. kv/paxos/voting.h explains how it is created and changed, and why that is safe.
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

struct voter_score {    /* of a member in the election of who decides (placement/place.c) */
    struct ulid elects; /* for what; zero: it is not known */
    uint64_t score;
    uint32_t weight; /* it was worked out by */
};

struct voters {      /* a zeroed one is valid: there is no set */
    uint64_t stamp;  /* of its row: its version, which tells it from all others. 0: there is none */
    uint64_t number; /* how many there were, for people */
    struct voter list[VOTERS_MAX];
    uint32_t n;
    struct voter_score
        scores[VOTERS_MAX]; /* of those in the list; noted since it is asked with each decision */
    const struct first_start *first_start; /* borrowed; NULL: over */
};

/* A row as it is now; of other tables than voters it is passed over. */
void voters_row(struct voters *v, const struct row *row);
/* The place in the set; voters.n: it is not in it. */
uint32_t voters_find(const struct voters *v, const struct ulid *node);
/* FIRST_START_OVER once there is a set. */
enum first_start_stage voters_stage(const struct catalog *c);
/* Whether it can vote. */
bool voters_have(const struct catalog *c, const struct ulid *node);

struct quorum { /* votes there are, and those of hosts that live, as seen here */
    uint32_t known, alive;
    bool waits; /* this host started empty and may not decide yet */
};

struct quorum quorum_of(const struct catalog *c);
static inline bool quorum_lives(struct quorum q)
{
    return !q.waits && q.alive > q.known / 2;
}

/* Who is there, and who is not, between these texts: "2 of 5 voters are there: a, b; away: c, d, e". In mem. */
const char *quorum_say(struct arena *mem, const struct catalog *c, const char *before,
                       const char *after);

#endif
