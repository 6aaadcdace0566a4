#ifndef KITH_CONTROL_ORPHANS_H
#define KITH_CONTROL_ORPHANS_H
/*
 * Sessions whose peer is away. For each the first of the live members by rendezvous hashing of its id (place.h)
 * answers, as long as more than half of the voters live (catalog/voters.h):
 *
 *     somebody renews it    it takes the session over, with a row of its own that has one move more; its TTL counts
 *                           there. If the takeover turns out to be void (session_places.h), the session ends
 *     somebody ends it      it ends
 *     its TTL passes        likewise; that begins again when this peer finds that it is the one
 *     its node is considered dead, is not restarting, and it is not `unwatched`: likewise, at once
 *
 * The row of the peer that is away can be deleted by that one alone. So a session that ends here leaves a row that says
 * `ended`, until no other of its rows is left; and whoever comes back deletes what has been taken over. Rows of both
 * kinds are written only when all members know them (members_feature()).
 */
#include "state/turn.h"

#define SESSIONS_MOVE_FROM 2 /* feature level */

struct context;
struct key_store;

/* Whether those members that do not live, as seen here, could be more than half of the voters. */
bool orphans_others_may_decide(const struct context *c);

/* A client asks for a session whose peer is away. True: it is this peer's now, and *row says so; else the request was
 * handed on, or refused. */
bool orphans_take(struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded, const struct ulid *id,
                  struct session_row *row);

/* Ends those whose time has come, and clears up. Returns when to come again. */
kith_time orphans_settle(struct key_store *store, struct context *c, struct turn *t);

#endif
