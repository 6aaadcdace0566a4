#ifndef KITH_GOSSIP_NEIGHBOURS_INTERNAL_H
#define KITH_GOSSIP_NEIGHBOURS_INTERNAL_H
/* The parts of neighbours.c that unit tests use to set up an overlay. */
#include "core/gossip/overlay/neighbours.h"

#define NEIGHBOURS_REQUEST_TIMEOUT (4 * KITH_SEC)

size_t neighbours_count_near(const struct neighbours *n);

/* A slot must be free. rtt_us 0: not measured. */
void neighbours_add(struct neighbours *n, struct turn *t, const struct ulid *id, bool near,
                    kith_time rtt_us);
/* Removes surplus links. The farthest of too many near neighbours is closed or reclassified as random. Then the
 * random links that were placeholders for near ones are closed. */
void neighbours_trim(struct neighbours *n, struct turn *t);

void neighbours_add_rtt_sample(struct neighbour *nb, kith_time rtt_us);

#endif
