#ifndef KITH_GOSSIP_REJOIN_H
#define KITH_GOSSIP_REJOIN_H
/*
 * Handles a peer that returns after it was forgotten. Its rows may be older than tombstones that the others have
 * dropped, so it must not send any of them. It starts again with an empty registry.
 *
 * The verdict that forgot it holds, regardless of the incarnation, until the peer's member row names that verdict's
 * stamp (member_row.anew). Until then the peer counts as dead, and no peer compares rows with it. Any peer that
 * receives a frame from it sends it the verdict. The returning peer then exports the rows that it wrote in its own name
 * for others to see (EFFECT_EXPORT), because it cannot know which of them reached the others. It backs up its registry,
 * drops all rows except those with the other members' addresses, and restarts its daemon.
 */
#include "core/gossip/common/core.h"

#define REJOIN_LOCAL "node/anew" /* local row: the stamp of the last such verdict that was obeyed */

/* Sets core->anew from what a former run stored, and tells when that run ended by it. After the state is loaded. */
void rejoin_start(struct core *core, struct turn *t, const struct event_start *start);
/* A row changed: true when it is a verdict by which this peer has to begin again; then it has exported what it wrote,
 * and core->anew is the verdict's stamp. */
bool rejoin_verdict(struct core *core, struct turn *t, const struct row *row);
/* Sends a forgotten member the verdict; by the route of its probe if its address was dropped with its rows. */
void rejoin_tell(struct turn *t, const struct member *m, uint64_t route);

#endif
