#ifndef KITH_CONTROL_BALLOT_H
#define KITH_CONTROL_BALLOT_H
/*
 * Automatic takeover of a realm (realms.h). Three clusters vote on which of two runs it, so a lost or partitioned
 * cluster is replaced without an operator, and two clusters are never active together.
 *
 * Each cluster has one vote: a lease, decided by a majority of its own voters (host/lease.h), that names the holder and
 * the epoch. The first gateway of the active cluster requests all three votes every BALLOT_RENEW. With two of them, the
 * cluster is active until BALLOT_TERM after the request, and then stops. No other cluster gets a vote until
 * BALLOT_LASTS after it was granted. That period starts later, and is longer even if clock rates differ by 10 %. The
 * other cluster becomes a candidate when its own vote is free again: it first requests the third cluster's vote, then
 * takes its own, and raises the epoch. So no vote is bound to a candidate that does not win, and no vote has two
 * holders in one epoch.
 *
 * A gateway that takes over the requests from another one does not know when that one last sent them, and has
 * BALLOT_TAKES to obtain its own votes. Nothing depends on the votes until both other clusters have reported that they
 * can vote.
 */
#include "core/control/catalog/realm_rows.h"
#include "core/control/federation/bridge_rows.h"

#define BALLOT_RENEW (5 * KITH_SEC)
#define BALLOT_AGAIN (500 * KITH_MS) /* the answer may still be the one before */
#define BALLOT_TERM  (25 * KITH_SEC)
#define BALLOT_LASTS (33 * KITH_SEC)
#define BALLOT_TAKES (4 * KITH_SEC)
#define BALLOT_GAP   (3 * KITH_SEC) /* who has not asked for so long was not the one that does */

struct bridge_link;
struct bridges;
struct context;
struct key_store;

enum ballot_of { BALLOT_SELF, BALLOT_OTHER, BALLOT_THIRD, BALLOTS };

struct ballots {        /* a zeroed one is valid and empty */
    kith_time seen_us;  /* when this gateway last looked after it */
    kith_time until_us; /* this cluster is active; 0: it is not known yet */
    kith_time round_us; /* since when the present question is asked */
    kith_time asked_us; /* last */
    uint64_t highest;   /* epoch that somebody has a vote for */
    struct {
        kith_time heard_us; /* it can vote */
        kith_time given_us; /* to this gateway, which asked for it then; 0: it is not */
        uint64_t epoch;
    } of[BALLOTS];
};

/* By the first gateway: of->row.lapsed and of->row.armed, and a takeover. `handed`: the other side says that this
 * cluster is to be the active one. Returns when to come again. */
kith_time ballot_settle(struct ballots *v, struct bridges *b, struct context *c, struct turn *t,
                        struct realm *of, const struct bridge *with, bool handed);

/* Messages bridge_vote and bridge_vote_told, of another cluster or handed on by a member. */
void ballot_asked(struct bridges *b, struct context *c, struct turn *t,
                  const struct bridge_link *from, struct bytes payload);
void ballot_told(struct bridges *b, struct context *c, struct turn *t, const struct ulid *voter,
                 struct bytes payload);
/* Message pass_vote, of a member. */
void ballot_passed(struct bridges *b, struct context *c, struct turn *t, struct bytes payload);

#endif
