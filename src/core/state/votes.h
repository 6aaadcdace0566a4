#ifndef KITH_STATE_VOTES_H
#define KITH_STATE_VOTES_H
/* Queries about the voter set (the hosts that take part in Paxos decisions) for the membership code. The set is read
 * from the table voters. core/control/catalog/voters.h counts the votes. */
#include "core/state/members.h"
#include "core/wire/gen/key.h"

#define VOTERS_KEY "keys" /* the key of the table's only row */
#define VOTERS_MAX VOTERS_ROW_VOTERS_MAX_ITEMS

/* A host that started empty cannot know whether its cluster exists: core/gossip/membership/first_start.h. */
enum first_start_stage {
    FIRST_START_OVER,
    FIRST_START_WAITS,     /* the host proposes nothing */
    FIRST_START_MAY_FOUND, /* it may propose the first voter set, and nothing else */
};

struct first_start { /* when zeroed, the stage is FIRST_START_OVER */
    enum first_start_stage stage;
    bool founder;             /* the host started with a founder's token */
    bool token_reused;        /* it had used that token before, so it has lost its data */
    struct buf awaited_seeds; /* the seeds that a founder is waiting for, as display text */
};

/* Whether the member still has the data with which it became this voter. True if `m` is NULL, meaning that no row
 * about it has arrived. */
bool votes_can_cast(const struct voter *voter, const struct member *m);
/* The size of the voter set; 0 while there is none. */
uint32_t votes_voter_count(const struct state *s);
/* Whether the member can vote in the voter set; true while there is no set. */
bool votes_is_voter(const struct state *s, const struct member *m);
/* Whether the member is in the voter set while half of the set or more is not alive. */
bool votes_is_in_stalled_set(const struct state *s, const struct members *members,
                             const struct ulid *node);

#endif
