#ifndef KITH_CONTROL_BALLOT_H
#define KITH_CONTROL_BALLOT_H
/*
 * Automatic takeover of a realm (realms.h). Three clusters vote on which of two runs it, so a lost or partitioned
 * cluster is replaced without an operator, and two clusters are never active together.
 *
 * Each cluster has one vote: a lease, decided by a majority of its own voters (host/lease.h), that names the holder and
 * the epoch. The first gateway of the active cluster requests all three votes every BALLOT_RENEW. With two of them, the
 * cluster is active until BALLOT_TERM after the request, and then stops. No other cluster gets a vote until
 * BALLOT_VOTE_TTL after it was granted. That period starts later, and is longer even if clock rates differ by 10 %. The
 * standby becomes a candidate when its own vote is free again: it first requests the third cluster's vote, then takes
 * its own, and raises the epoch. So no vote is bound to a candidate that does not win, and no vote has two holders in
 * one epoch.
 *
 * A new first gateway does not know when its predecessor last requested the votes, and has BALLOT_GRACE to obtain them.
 * Nothing depends on the votes until both other clusters have reported that they can vote. From then on the realm is
 * "armed".
 */
#include "core/control/catalog/realm_rows.h"
#include "core/control/federation/bridge_rows.h"

#define BALLOT_RENEW (5 * KITH_SEC)
/* Requests are repeated, because a response may still show the previous grant. */
#define BALLOT_RETRY    (500 * KITH_MS)
#define BALLOT_TERM     (25 * KITH_SEC)
#define BALLOT_VOTE_TTL (33 * KITH_SEC)
#define BALLOT_GRACE    (4 * KITH_SEC)
/* After a pause this long, another gateway was in charge and the local state is reset. */
#define BALLOT_GAP (3 * KITH_SEC)

struct bridge_link;
struct bridges;
struct context;
struct key_store;

enum ballot_voter { BALLOT_SELF, BALLOT_OTHER, BALLOT_THIRD, BALLOT_VOTERS };

struct ballots {               /* valid when zeroed */
    kith_time reconciled_us;   /* the last ballot_reconcile() */
    kith_time active_until_us; /* this cluster may be active until then; 0: not known yet */
    kith_time round_us;        /* start of the current round of requests */
    kith_time asked_us;        /* when the last request was sent */
    uint64_t highest_epoch;    /* of the votes that other clusters hold */
    struct {
        kith_time responded_us; /* the voter's last response */
        kith_time granted_us;   /* round in which this gateway got the vote; 0: never */
        uint64_t epoch;
    } voters[BALLOT_VOTERS];
};

/* Runs on the first (top-ranked connected) gateway. Updates `lapsed` (no majority) and `armed` in the realm's row,
 * and takes over if this cluster wins the vote. `handed_over`: the other cluster has reported that it is the standby
 * in this epoch. Returns when to call again. */
kith_time ballot_reconcile(struct ballots *votes, struct bridges *b, struct context *c,
                           struct turn *t, struct realm *realm, const struct bridge *bridge,
                           bool handed_over);

/* Handle bridge_vote (request) and bridge_vote_told (response) from another cluster. */
void ballot_on_request(struct bridges *b, struct context *c, struct turn *t,
                       const struct bridge_link *from, struct bytes payload);
void ballot_on_response(struct bridges *b, struct context *c, struct turn *t,
                        const struct ulid *voter, struct bytes payload);
/* Handles pass_vote: a request or response that a member of this cluster relays. */
void ballot_on_relayed(struct bridges *b, struct context *c, struct turn *t, struct bytes payload);

#endif
