#ifndef KITH_CONTROL_ORPHANS_H
#define KITH_CONTROL_ORPHANS_H
/*
 * Sessions whose host is down. The first live host by rendezvous hashing of the session's id (place.h) handles each, as
 * long as a majority of the voters is alive (catalog/voters.h):
 *
 *     a client renews it    that host takes the session over, in its own row with one more move, and counts its TTL.
 *                           If the takeover turns out to be void (session_index.h), the session ends
 *     a client ends it      it ends
 *     its TTL expires       likewise; the TTL starts again when this host becomes responsible
 *     its node is considered dead, is not restarting, and it is not `unwatched`: likewise, immediately
 *
 * Only the original host can delete its row. So a session that ends here leaves a row marked `ended` until its other
 * rows are gone, and a returning host deletes what was taken over. Both kinds of row are written only when all hosts
 * support them (members_feature()).
 */
#include "core/state/turn.h"

#define SESSIONS_TAKEOVER_LEVEL 2 /* feature level */

struct context;
struct key_store;

/* Whether the voters that this host considers down could form a majority. */
bool orphans_others_may_decide(const struct context *c);

/* Handles a request for a session whose host is down. Returns true if this host has taken the session over, with
 * *row updated. Otherwise the request was forwarded or refused. */
bool orphans_take_over(struct key_store *store, struct context *c, struct turn *t,
                       const struct incoming *in, bool forwarded, const struct ulid *id,
                       struct session_row *row);

/* Ends the orphaned sessions that are due, and deletes obsolete rows. Returns when to call again. */
kith_time orphans_settle(struct key_store *store, struct context *c, struct turn *t);

#endif
