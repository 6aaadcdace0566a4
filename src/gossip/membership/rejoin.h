#ifndef KITH_GOSSIP_REJOIN_H
#define KITH_GOSSIP_REJOIN_H
/*
 * A peer that was forgotten while it was away and returns: what it holds may be older than tombstones that the others
 * have dropped, so it must not tell of any of it. It begins again.
 *
 * The verdict that forgot it stands, whatever the incarnation, until the peer's member row names that verdict's stamp
 * (member_row.anew): until then it counts as dead, and nobody compares rows with it. Whoever hears from it sends it the
 * verdict. It then exports what it wrote in its own name for others to see (EFFECT_EXPORT; what of it had reached them
 * it cannot know), backs up its registry, drops all rows but those that say where the others are, and its daemon starts
 * once more.
 */
#include "gossip/common/core.h"

#define REJOIN_LOCAL "node/anew" /* local row: the stamp of the last such verdict that was obeyed */

/* Sets core->anew from what a former run stored, and tells when that run ended by it. After the state is loaded. */
void rejoin_start(struct core *core, struct turn *t, const struct event_start *start);
/* A row changed: true when it is a verdict by which this peer has to begin again; then it has exported what it wrote,
 * and core->anew is the verdict's stamp. */
bool rejoin_verdict(struct core *core, struct turn *t, const struct row *row);
/* Sends a forgotten member the verdict; by the route of its probe if its address was dropped with its rows. */
void rejoin_tell(struct turn *t, const struct member *m, uint64_t route);

#endif
