#ifndef KITH_GOSSIP_NEIGHBOURS_INTERNAL_H
#define KITH_GOSSIP_NEIGHBOURS_INTERNAL_H
/* The parts of neighbours.c that unit tests use to set up an overlay. */
#include "core/gossip/overlay/neighbours.h"

/* A request that is not answered by then is given up. */
#define NEIGHBOURS_ASK_TAKES (4 * KITH_SEC)

size_t neighbours_near(const struct neighbours *n); /* how many are near ones */

/* A slot must be free. rtt_us 0: not measured. */
void neighbours_add(struct neighbours *n, struct turn *t, const struct ulid *id, bool near,
                    kith_time rtt_us);
/* There may be more near ones than places: the farthest becomes a random one, or goes. And the random ones
 * that kept the places for near ones go. */
void neighbours_settle(struct neighbours *n, struct turn *t);

void neighbours_measured(struct neighbour *s, kith_time rtt_us);

#endif
