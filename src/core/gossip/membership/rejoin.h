#ifndef KITH_GOSSIP_REJOIN_H
#define KITH_GOSSIP_REJOIN_H
/*
 * Handles a peer that returns after it was forgotten. Its rows may be older than tombstones that the others have
 * dropped, so it must not send any of them. It starts again with an empty registry.
 *
 * The verdict row that marks the peer as forgotten applies, regardless of the incarnation, until the peer's member row
 * acknowledges the verdict's timestamp (member_row.anew). Until then the peer counts as dead, and no peer syncs with
 * it. Any peer that receives a frame from it sends it the verdict. The returning peer then exports the rows that it
 * wrote to shared tables (EFFECT_EXPORT), because it cannot know which of them reached the others. It backs up its
 * registry, drops all rows except those with the other members' addresses, and restarts its daemon.
 */
#include "core/gossip/common/core.h"

/* Local row: the timestamp of the last verdict that caused a reset. */
#define REJOIN_LOCAL "node/anew"

/* Loads the timestamp in REJOIN_LOCAL into `core`, and records an event if the previous run ended with a reset. Call
 * it after the state is loaded. */
void rejoin_start(struct core *core, struct turn *t, const struct event_start *start);
/* Returns true if the changed row is a verdict that forces this peer to reset. In that case its rows have been
 * exported, and `core` holds the verdict's timestamp. */
bool rejoin_check_verdict(struct core *core, struct turn *t, const struct row *row);
/* Sends a forgotten member its verdict. If its address was dropped with its rows, replies on `route`, the connection
 * of its probe. */
void rejoin_send_verdict(struct turn *t, const struct member *m, uint64_t route);

#endif
