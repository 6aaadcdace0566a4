#ifndef KITH_CONTROL_RENEWALS_H
#define KITH_CONTROL_RENEWALS_H
/*
 * Renewals of sessions, confirmed by the voters. A host cannot tell from its own view whether the others have ended its
 * session, so it acknowledges a renewal only after half of the voters, rounded up, have confirmed it. Every majority
 * includes one of them. A lock is released only by a majority that first stores the row that ends its session. So the
 * voter that both have in common either
 *
 *     stored the end first     and confirms no renewal; or
 *     confirmed first          and the release is later than the renewal. If another host let the session expire, the
 *                              voter also blocks the release until one TTL after its confirmation.
 *
 * Half of a voter set need not overlap a majority of the set before it. So a session that is older than the set, or
 * than this daemon, needs a majority for its first renewal. So does one that was taken over, and a voter confirms a
 * takeover only while it has the live row that was replaced.
 *
 * Confirmations are not stored. After a restart, and when the voter set changes, a voter behaves as if it had just
 * confirmed every session. While a member is older than FEATURE_RENEWALS, renewals are local.
 */
#include "core/state/turn.h"

#define RENEWALS_MAX     4096u /* in flight */
#define RENEWALS_TIMEOUT (2 * KITH_SEC)
#define RENEWALS_RETRY   (250 * KITH_MS)

struct context;
struct key_store;
struct renewal;

struct renewals {          /* valid and empty when zeroed */
    struct renewal *items; /* owned */
    uint32_t count, cap;
    uint64_t last_id; /* the last correlation number used */
    bool started;
    uint64_t voter_set;     /* stamp of the voter set */
    kith_time set_since_us; /* since when this daemon has known that set */
};

void renewals_deinit(struct renewals *r);
/* Whether renewals need the voters' confirmation, which requires that all members support it. */
bool renewals_need_quorum(const struct context *c);

/* Call after this host has renewed one of its sessions. The request is answered when the voters have confirmed the
 * renewal, or fails. */
void renewals_begin(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded, const struct ulid *session);
/* Records that no earlier voter set can have released the locks of this local session, so that half of the current
 * voters suffice to confirm its renewals. */
void renewals_mark_validated(struct key_store *store, const struct context *c,
                             const struct ulid *session);
/* Messages confirm_renewal and renewal_confirmed. */
void renewals_on_request(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in);
void renewals_on_response(struct key_store *store, struct context *c, const struct incoming *in);
/* Requests missing confirmations, and answers the renewals that are confirmed or have failed. Returns the next
 * deadline. */
kith_time renewals_reconcile(struct key_store *store, struct context *c, struct turn *t);

/* A voter's part in a lock release: stores ask->records, and lists in ret->kept the sessions whose locks must not be
 * released yet. Allocates in mem. */
void renewals_check_release(struct key_store *store, struct context *c, struct turn *t,
                            const struct paxos_request *ask, struct paxos_response *ret,
                            struct arena *mem);

#endif
