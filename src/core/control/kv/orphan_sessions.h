#ifndef KITH_CONTROL_ORPHAN_SESSIONS_H
#define KITH_CONTROL_ORPHAN_SESSIONS_H
/*
 * Handles orphans: sessions whose host is down. The first live host by rendezvous hashing of the session's id
 * (coordinator.h) is responsible, as long as a majority of the voters is alive (catalog/voters.h).
 *
 * When a client renews an orphan, the responsible host takes it over: it writes its own row with `takeovers`
 * incremented, and tracks the TTL. If the takeover turns out to be void (session_index.h), the session ends.
 *
 * An orphan also ends on a client's request, or when its TTL expires, counted from when this host became responsible.
 * It ends immediately if its host is dead and not restarting, unless the session is `survives_host` (independent of its
 * host's health).
 *
 * Only the original host can delete its row. So a session that ends here leaves a row marked `ended` until its other
 * rows are gone, and a returning host deletes the rows of sessions that were taken over. Both kinds of row are written
 * only when all hosts support them (members_feature_level()).
 */
#include "core/state/turn.h"

#define SESSIONS_TAKEOVER_LEVEL 2 /* feature level */

struct context;
struct key_store;

/* Whether the voters that this host considers down could form a majority. */
bool kv_is_minority_side(const struct context *c);

/* Handles a request for a session whose host is down. Returns true if this host has taken the session over, with
 * *row updated. Otherwise the request was forwarded or refused. */
bool orphan_sessions_take_over(struct key_store *store, struct context *c, struct turn *t,
                               const struct incoming *in, bool forwarded, const struct ulid *id,
                               struct session_row *row);

/* Ends the orphaned sessions that are due, and deletes obsolete rows. Returns when to call again. */
kith_time orphan_sessions_reconcile(struct key_store *store, struct context *c, struct turn *t);

#endif
