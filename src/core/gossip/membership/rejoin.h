#ifndef KITH_GOSSIP_REJOIN_H
#define KITH_GOSSIP_REJOIN_H
/*
 * Handles a peer that returns after it was forgotten (removed from the member list). Its rows may be older than
 * tombstones that the others have dropped, so it must not send any of them. It resets its copy of the replicated state,
 * the registry.
 *
 * A verdict is the row that declares a member dead or forgotten. A verdict of "forgotten" applies, regardless of the
 * incarnation, until the peer's member row acknowledges the verdict's timestamp. Until then the peer counts as dead, no
 * peer syncs with it, and the peers that it contacts send it the verdict. The returning peer then exports the rows that
 * it wrote to shared tables (EFFECT_EXPORT), because it cannot know which of them reached the others. It backs up its
 * registry, drops all rows except those with the other members' addresses, and restarts its daemon.
 */
#include "core/gossip/common/gossip_ctx.h"

/* A local (unreplicated) row: the timestamp of the last verdict that caused a reset. */
#define REJOIN_LOCAL "node/anew"

/* Loads the timestamp in REJOIN_LOCAL into `core`, and records an event if the previous run ended with a reset. Call
 * it after the state is loaded. */
void rejoin_start(struct gossip_ctx *core, struct turn *t, const struct event_start *start);
/* Returns true if the changed row is a verdict that forces this peer to reset. In that case its rows have been
 * exported, and `core` holds the verdict's timestamp. */
bool rejoin_check_verdict(struct gossip_ctx *core, struct turn *t, const struct row *row);
/* Sends a forgotten member its verdict. If its address was dropped with its rows, replies on `route`, the connection
 * of its probe. */
void rejoin_send_verdict(struct turn *t, const struct member *m, uint64_t route);

#endif
